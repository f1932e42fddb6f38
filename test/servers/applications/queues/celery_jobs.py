"""A Celery application. Run as a program, it is the producer."""
import os
import socket

from celery import Celery

import producer

app = Celery("celery_jobs", broker=os.environ["REDIS_URL"])
if "SENTINEL_HOSTS" in os.environ:
    hosts = os.environ["SENTINEL_HOSTS"].split(",")
    # The worker must not give up its connection before the failover has ended. It would dial the dead primary again,
    # and Debian 12's kombu crashes when that attempt times out.
    failover_ms = int(os.environ["NODE_TIMEOUT_MS"]) + 4000
    app.conf.broker_url = ";".join(f"sentinel://:{os.environ['PASSWORD']}@{host}:26379" for host in hosts)
    app.conf.broker_transport_options = {
        "master_name": "mymaster",
        "socket_timeout": 3,
        # Without the following options, a worker needs up to two minutes after a power cut.
        "socket_connect_timeout": 0.5,
        "socket_keepalive": True,
        "socket_keepalive_options": {socket.TCP_KEEPIDLE: 2, socket.TCP_KEEPINTVL: 1, socket.TCP_USER_TIMEOUT: failover_ms},
    }
record = app.task(name="record")(producer.record)

if __name__ == "__main__":
    producer.produce(record.delay)
