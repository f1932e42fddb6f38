"""The producer of RQ's jobs."""
import os

from redis import Redis
from rq import Queue

import producer

queue = Queue(connection=Redis.from_url(os.environ["REDIS_URL"]))
producer.produce(lambda number: queue.enqueue(producer.record, number))
