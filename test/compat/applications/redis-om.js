// Redis OM: entities as documents and as hashes, and its query builder.

import assert from "node:assert/strict";
import { createClient } from "redis4";
import { EntityId, Repository, Schema } from "redis-om";
import { address, rounds } from "./rounds.js";

const client = await createClient({ url: address }).connect();

const fields = {
  name: { type: "string" },
  code: { type: "string", caseSensitive: true },
  notes: { type: "text", sortable: true },
  height: { type: "number", sortable: true },
  open: { type: "boolean" },
  built: { type: "date", sortable: true },
  place: { type: "point" },
  uses: { type: "string[]" },
};

const tower = (name, code, notes, height, open, year, longitude, latitude, uses) =>
  ({ name, code, notes, height, open, built: new Date(Date.UTC(year, 0)), place: { longitude, latitude }, uses });

const towers = {
  a: tower("North-East, No. 1", "Ab", "Guards the old harbor", 30, true, 1980, 10, 50, ["light", "radio mast"]),
  b: tower("o'clock@south", "ab", "An old clock with ringing bells", 55.5, false, 1990, 10.1, 50, ["clock"]),
  c: tower("Über", "AB", "Harbor lights, and a bell", -2, true, 2020, -70, -33, ["light"]),
};

// fieldsOf leaves out the symbols that the library adds to an entity.
const fieldsOf = (entity) => Object.fromEntries(Object.entries(entity));

async function exercise(name, dataStructure) {
  const repository = new Repository(new Schema(name, fields, { dataStructure }), client);
  await repository.createIndex();
  await repository.createIndex();
  for (const [id, entity] of Object.entries(towers)) await repository.save(id, entity);
  assert.deepEqual(fieldsOf(await repository.fetch("a")), towers.a);

  const all = () => repository.search();
  const where = (field) => all().where(field);
  const finds = async (search, ids) => assert.equal((await search.return.allIds()).sort().join(""), ids, search.query);
  for (const [id, entity] of Object.entries(towers)) await finds(where("name").eq(entity.name), id);
  await finds(where("name").eq("über"), "c");
  await finds(where("code").eq("ab"), "b");
  await finds(where("code").not.eq("ab"), "ac");
  await finds(where("open").true().and("height").gt(0), "a");
  await finds(where("open").false().or("height").lt(0), "bc");
  await finds(where("height").between(30, 55.5), "ab");
  await finds(where("built").after(new Date(Date.UTC(1990, 0))), "c");
  await finds(where("uses").contains("radio mast"), "a");
  await finds(where("uses").containsOneOf("clock", "radio mast"), "ab");
  await finds(where("notes").matches("bell"), "bc");
  await finds(where("notes").matches("harb*"), "ac");
  await finds(where("notes").matches("old bells"), "b");
  await finds(where("notes").matchesExactly("old harbor"), "a");
  await finds(where("notes").matchesExactly("harbor old"), "");
  await finds(where("notes").matches("clack", { fuzzyMatching: true, levenshteinDistance: 1 }), "b");
  await finds(where("place").inRadius((circle) => circle.origin(10, 50).radius(10).kilometers), "ab");
  await finds(where("open").true().and((either) => either.where("code").eq("AB").or("code").eq("ab")), "c");

  const ids = (entities) => entities.map((entity) => entity[EntityId]).join("");
  assert.equal(ids(await all().sortDescending("height").return.all({ pageSize: 2 })), "bac");
  assert.equal(ids(await all().sortAscending("notes").return.page(1, 2)), "ac");
  assert.deepEqual(fieldsOf(await all().return.max("built")), towers.c);

  await repository.save("a", { ...towers.a, open: false });
  await repository.remove("b");
  await finds(where("open").false(), "a");
  assert.equal(await all().return.count(), 2);
  await repository.dropIndex();
  await repository.dropIndex();
}

await rounds(async (round) => {
  await exercise(`${round}documents`, "JSON");
  await exercise(`${round}hashes`, "HASH");
});
