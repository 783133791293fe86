"""A Celery application. The worker runs from the command line, and the producer enqueues tasks."""

import os
import subprocess
import sys

from celery import Celery

address = os.environ["REDIS_URL"]
app = Celery("tasks", broker=address, backend=address)
app.conf.update(task_acks_late=True, broker_transport_options={"visibility_timeout": 3}, worker_send_task_events=False)


@app.task(name="work")
def work(name):
    return "did " + name


if __name__ == "__main__":
    from rounds import jobs, rounds

    command = [sys.executable, "-m", "celery", "-A", "celery_tasks", "worker", "--pool", "solo", "--without-gossip"]
    worker = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        rounds(lambda round: jobs(round, work.delay, lambda task: task.result if task.ready() else None))
    finally:
        worker.kill()
