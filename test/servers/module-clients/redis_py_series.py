"""Makes every call on time series of redis-py. Arguments: the port, and the kind of server, such as `cluster`."""
import sys

import redis
from redis.commands.timeseries.commands import TimeSeriesCommands

connect = redis.RedisCluster if sys.argv[2] == "cluster" else redis.Redis
server = connect(host="127.0.0.1", port=int(sys.argv[1]))
client = server.ts()
untried = {name for name in vars(TimeSeriesCommands) if not name.startswith("_")}
keys = ("hall", "{hall}:sum", "yard")


def call(name, *args, **options):
    untried.discard(name)
    return getattr(client, name)(*args, **options)


for key in keys:
    server.delete(key)
labels = {"kind": "t"}
assert call("create", "hall", retention_msecs=5000, uncompressed=True, labels=labels, duplicate_policy="last")
assert call("alter", "hall", retention_msecs=6000)
assert call("add", "yard", 1, 7, labels=labels, duplicate_policy="max") == 1
assert call("create", "{hall}:sum")
assert call("createrule", "hall", "{hall}:sum", "sum", 10)
assert call("madd", [("hall", 1, 0.5), ("hall", 5, 1)]) == [1, 5]
assert call("incrby", "hall", 4, timestamp=12) == 12
assert call("decrby", "hall", 2, timestamp=12) == 12
assert call("delete", "hall", 2, 9) == 1
assert call("get", "{hall}:sum") == (0, 0.5)
assert call("range", "hall", "-", "+", filter_by_min_value=0, filter_by_max_value=1) == [(1, 0.5)]
assert call("revrange", "hall", 0, 20, count=1, align="-", aggregation_type="avg", bucket_size_msec=5) == [(10, 3.0)]
info = call("info", "hall")
assert (info.total_samples, info.retention_msecs, info.labels, info.duplicate_policy) == (2, 6000, labels, "last")
# The cluster client of this version sends no command without a key. Any node answers these.
client = redis.Redis(host="127.0.0.1", port=int(sys.argv[1])).ts()
assert call("queryindex", ["kind=t"]) == ["hall", "yard"]
assert call("mget", ["kind=t"], with_labels=True) == [{"hall": [labels, 12, 3.0]}, {"yard": [labels, 1, 7.0]}]
assert call("mrange", 0, 5, ["kind=t"], select_labels=["kind"]) == [{"hall": [labels, [(1, 0.5)]]}, {"yard": [labels, [(1, 7.0)]]}]
assert call("mrevrange", "-", "+", ["kind=t"], groupby="kind", reduce="sum") == [{"kind=t": [{}, [(12, 3.0), (1, 7.5)]]}]
client = server.ts()
assert call("deleterule", "hall", "{hall}:sum")
for key in keys:
    server.delete(key)
print("untried:", sorted(untried))
