"""redis-py through Sentinel. The argument is a sentinelConfig; see sentinel_test.go. It writes to the master and reads from a replica."""

import json
import sys

from redis.sentinel import Sentinel

config = json.loads(sys.argv[1])
tls = {"ssl": True, "ssl_ca_certs": config["ca"]} if "ca" in config else {}
sentinel = Sentinel(
    [(s["host"], s["port"]) for s in config["sentinels"]],
    min_other_sentinels=2,
    sentinel_kwargs={"password": config.get("sentinelPassword"), **tls},
    password=config["password"],
    decode_responses=True,
    **tls,
)
master, replica = sentinel.master_for(config["name"]), sentinel.slave_for(config["name"])

print("ready", flush=True)
for line in sys.stdin:
    command, *args = line.split()
    try:
        if command == "set":
            answer = "ok" if master.set(*args) else "error not set"
        else:
            answer = f"value {replica.get(*args)}"
    except Exception as e:  # the Go test decides whether the error is acceptable
        answer = f"error {type(e).__name__} {e}".replace("\n", " ")
    print(answer, flush=True)
