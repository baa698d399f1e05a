"""Jobs of Celery, as those of Sidekiq in jobs.rb: `celery -A jobs worker -Q QUEUE`, and `jobs.py QUEUE...`."""

import os
import select
import sys
import urllib.parse

from celery import Celery
from kombu.exceptions import OperationalError

app = Celery("jobs", broker=os.environ["REDIS_URL"])
app.conf.task_ignore_result = True
SENTINELS = os.environ.get("SENTINELS", "").split()
if SENTINELS:
    url = urllib.parse.urlparse(os.environ["REDIS_URL"])
    app.conf.broker_url = ";".join(f"sentinel://{url.hostname}:{port}{url.path}" for port in SENTINELS)
    app.conf.broker_transport_options = {"master_name": "mymaster"}


@app.task(name="job")
def job(name):
    with open(os.environ["DONE"], "a", encoding="utf-8") as done:
        done.write(f"{name}\n")


if __name__ == "__main__":
    queues = sys.argv[1:]
    count = 0
    while not select.select([sys.stdin], [], [], 0.001)[0]:
        queue = queues[count % len(queues)]
        try:
            job.apply_async((f"{queue} {count}",), queue=queue, retry=False)
        except OperationalError:
            if not SENTINELS:
                raise
            print(count)
        count += 1
    print(count)
