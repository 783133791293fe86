// A stand-in for an embedding model, with one dimension for each topic.

const topics = ["cat", "dog", "fish"];

const embed = (text) => topics.map((topic) => text.split(topic).length - 1 + 0.01);

export const dimensions = topics.length;

export const embeddings = { embedQuery: async (text) => embed(text), embedDocuments: async (texts) => texts.map(embed) };
