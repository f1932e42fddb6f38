"""A Celery application. Run as a program, it is the producer."""
import os

from celery import Celery

import producer

app = Celery("celery_jobs", broker=os.environ["REDIS_URL"])
record = app.task(name="record")(producer.record)

if __name__ == "__main__":
    producer.produce(record.delay)
