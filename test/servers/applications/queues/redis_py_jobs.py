"""A queue on redis-py in its Sentinel mode. The argument is "producer" or "worker": see `scenario.ts`."""
import contextlib
import os
import sys
import time

from redis import RedisError
from redis.sentinel import Sentinel

import producer

addresses = [(host, 26379) for host in os.environ["SENTINEL_HOSTS"].split(",")]
sentinel = Sentinel(addresses, min_other_sentinels=2, socket_timeout=2)
client = sentinel.master_for("mymaster", password=os.environ["PASSWORD"])

if sys.argv[1] == "producer":
    producer.produce(lambda number: client.rpush("redis-py", number))
else:
    while True:
        with contextlib.suppress(RedisError):
            while job := client.blpop("redis-py", 1):
                producer.record(int(job[1]))
        time.sleep(0.1)
