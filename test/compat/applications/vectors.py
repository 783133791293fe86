"""RedisVL: indexes of hashes and documents, the semantic cache, message history and router."""

import redis
from redis.commands.search import reducers
from redisvl.extensions.cache.llm import SemanticCache
from redisvl.extensions.message_history import SemanticMessageHistory
from redisvl.extensions.router import Route, SemanticRouter
from redisvl.index import SearchIndex
from redisvl.query import AggregateHybridQuery, AggregationQuery, CountQuery, FilterQuery, TextQuery, VectorQuery, VectorRangeQuery
from redisvl.query.filter import Geo, GeoRadius, Num, Tag, Text
from redisvl.redis.utils import array_to_buffer
from redisvl.utils.vectorize import CustomVectorizer

from rounds import address, rounds

FIELDS = [
    {"name": "name", "type": "tag"},
    {"name": "owner", "type": "tag", "attrs": {"index_missing": True}},
    {"name": "about", "type": "text"},
    {"name": "age", "type": "numeric", "attrs": {"sortable": True}},
    {"name": "home", "type": "geo"},
    {"name": "vector", "type": "vector", "attrs": {"dims": 3, "algorithm": "hnsw", "distance_metric": "cosine", "datatype": "float32"}},
]

PETS = [
    {"name": "a", "owner": "ann@example.com", "about": "a sleeping cat", "age": 1, "home": "10,50"},
    {"name": "b", "owner": "bob", "about": "a cat that chases the old dog", "age": 5, "home": "10.1,50"},
    {"name": "c", "about": "an old fish", "age": 9, "home": "-70,-33"},
]


def embed(text, **_):
    """Stands in for an embedding model, with one dimension for each topic."""
    return [text.count(topic) + 0.01 for topic in ("cat", "dog", "fish")]


def same(actual, expected):
    assert actual == expected, f"{actual!r} is not {expected!r}"


def queries(name, storage, client):
    index = SearchIndex.from_dict({"index": {"name": name, "prefix": name, "storage_type": storage}, "fields": FIELDS}, redis_client=client)
    index.create()
    encode = list if storage == "json" else lambda vector: array_to_buffer(vector, "float32")
    index.load([pet | {"vector": encode(embed(pet["about"]))} for pet in PETS], id_field="name")
    same(index.info()["num_docs"], 3)
    rebuilt = SearchIndex.from_existing(name, redis_client=client)
    same(rebuilt.schema.to_dict(), index.schema.to_dict())

    def finds(query, names):
        same("".join(row["name"] for row in index.query(query)), names)

    cat, returned = embed("cat"), {"return_fields": ["name"]}
    for condition, names in [
        (Tag("owner") == "ann@example.com", "a"),
        (Tag("owner").is_missing(), "c"),
        ((Tag("name") != "a") & (Num("age") <= 5), "b"),
        ((Text("about") % "sleep") | (Text("about") == "old fish"), "ac"),
        (Geo("home") == GeoRadius(10, 50, 20, "km"), "ab"),
    ]:
        finds(FilterQuery(condition, sort_by="age", **returned), names)
        finds(VectorQuery(cat, "vector", filter_expression=condition, **returned), names)
        same(index.query(CountQuery(condition)), len(names))
    finds(VectorRangeQuery(cat, "vector", distance_threshold=0.5, filter_expression=Num("age") > 0, **returned), "ab")
    finds(TextQuery("old dog", "about", filter_expression=Num("age") > 0, stopwords=None, **returned), "bc")
    finds(AggregateHybridQuery("fish", "about", cat, "vector", alpha=0.1, stopwords=None, **returned), "cab")
    same([len(page) for page in index.paginate(FilterQuery(Num("age") > 0, **returned), page_size=2)], [2, 1])
    same(index.aggregate(AggregationQuery("@about:old").group_by([], reducers.sum("@age").alias("years"))).rows, [[b"years", b"14"]])
    same(index.clear(), 3)
    index.delete()
    same(index.exists(), False)


def extensions(name):
    options = {"vectorizer": CustomVectorizer(embed), "redis_url": address}
    for _ in range(2):  # the second one compares its schema with FT.INFO
        cache = SemanticCache(f"{name}cache", ttl=600, filterable_fields=[{"name": "user", "type": "tag"}], **options)
    cache.store("feed a cat", "twice a day", filters={"user": "ann"})
    same([hit["response"] for hit in cache.check("my cat is hungry", filter_expression=Tag("user") == "ann")], ["twice a day"])
    same(cache.check("my cat is hungry", filter_expression=Tag("user") == "bob") + cache.check("a dog"), [])
    cache.delete()

    history = SemanticMessageHistory(f"{name}history", **options)
    for topic in ("cat", "dog", "fish"):
        history.add_message({"role": "user", "content": topic})
    same(history.get_recent(top_k=2, as_text=True), ["dog", "fish"])
    same(history.get_relevant("my dog", as_text=True), ["dog"])
    history.delete()

    routes = [Route(name="fur", references=["cat", "dog"]), Route(name="scales", references=["fish"])]
    router = SemanticRouter(f"{name}router", routes, **options)
    same([router(text).name for text in ("a dog", "a fish")], ["fur", "scales"])
    router.delete()


def work(name):
    for storage in ("hash", "json"):
        queries(f"{name}{storage}", storage, redis.Redis.from_url(address))
    extensions(name)


rounds(work)
