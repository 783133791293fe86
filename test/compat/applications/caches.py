"""Caches, locks and rate limits for Python web applications: django-redis, Flask-Caching, redis-py's Lock, and limits."""

import threading

import django
import flask
import flask_caching
import limits
import redis
from django.conf import settings
from rounds import address, again, rounds

settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": address}})
django.setup()
from django.core.cache import cache  # noqa: E402  (after the settings)

site = flask.Flask("site")
pages = flask_caching.Cache(site, config={"CACHE_TYPE": "RedisCache", "CACHE_REDIS_URL": address})
client = redis.from_url(address)
counters = limits.storage.storage_from_string(address)
limiter = limits.strategies.MovingWindowRateLimiter(counters)


def use_django(round):
    many = {f"{round}:{i}": {"price": i} for i in range(20)}
    again(lambda: cache.set_many(many, timeout=60))
    assert again(lambda: cache.get_many(many)) == many
    again(lambda: cache.set(round, 5))
    assert again(lambda: cache.incr(round)) > 5
    again(lambda: cache.delete_pattern(f"{round}*"))
    assert again(lambda: cache.get(round)) is None


def use_flask(round):
    made = []

    @pages.memoize(60)
    def page(name):
        made.append(name)
        return "page " + name

    with site.app_context():
        for _ in range(5):
            assert again(lambda: page(round)) == "page " + round


def use_locks(round):
    inside = []

    def visit():
        lock = client.lock("lock:" + round, timeout=10, sleep=0.01)
        again(lambda: lock.acquire())
        inside.append(1)
        crowds.append(len(inside))
        inside.pop()
        try:
            lock.release()
        except redis.RedisError:
            pass  # the lock is already released, or will expire

    crowds = []
    visitors = [threading.Thread(target=visit) for _ in range(5)]
    for v in visitors:
        v.start()
    for v in visitors:
        v.join()
    assert crowds == [1] * 5, crowds


def use_limits(round):
    allowed = [again(lambda: limiter.hit(limits.parse("5/minute"), round)) for _ in range(10)]
    assert sum(allowed) <= 5 and not allowed[-1], allowed
    again(counters.reset)  # runs a script that finds the counters by key pattern
    assert again(lambda: limiter.hit(limits.parse("5/minute"), round))


def work(round):
    for use in use_django, use_flask, use_locks, use_limits:
        use(round)


rounds(work)
