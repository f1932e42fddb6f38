"""What the jobs of Celery and RQ share: see `scenario.ts`."""
import os
import sys
import time


def record(number):
    with open(os.environ["DONE_FILE"], "a") as done:
        done.write(f"{number} {time.time()}\n")


def produce(enqueue):
    """Enqueues the numbers of standard input, and reports the result of each."""
    for line in sys.stdin:
        number = int(line)
        try:
            enqueue(number)
            print("accepted", number, flush=True)
        except Exception as error:
            print("refused", number, type(error).__name__, flush=True)
            time.sleep(0.1)
