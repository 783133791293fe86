"""redis-py logs in: with a URL, with options, with a function, and with a wrong password.

Arguments: the URLs of a plain port and a cluster port, both with a username and password."""

import sys
from urllib.parse import unquote, urlsplit

import redis
from redis.cluster import RedisCluster

plain, cluster = sys.argv[1:]
url = urlsplit(plain)
user, password = unquote(url.username), unquote(url.password)


def who(r, **where):
    return r.execute_command("ACL WHOAMI", **where)


assert who(redis.from_url(plain, decode_responses=True)) == user
assert who(redis.Redis(url.hostname, url.port, username=user, password=password, decode_responses=True)) == user
r = RedisCluster.from_url(cluster, decode_responses=True)
for i in range(20):  # on all nodes
    assert r.set(f"login:py:{i}", i) and r.get(f"login:py:{i}") == str(i)
try:
    redis.Redis(url.hostname, url.port, username=user, password="wrong").ping()
    sys.exit("a wrong password was taken")
except redis.RedisError as e:  # the exception class depends on the version
    assert "invalid username-password" in str(e), e
if hasattr(redis, "CredentialProvider"):  # since redis-py 4.4

    class Changing(redis.CredentialProvider):
        def get_credentials(self):
            return user, password

    assert who(redis.Redis(url.hostname, url.port, credential_provider=Changing(), decode_responses=True)) == user
print("ok")
