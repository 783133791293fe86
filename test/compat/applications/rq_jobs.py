"""An RQ application. The worker runs from the command line, and the producer enqueues jobs."""

import subprocess
import sys


def work(name):
    return "did " + name


if __name__ == "__main__":
    import redis
    import rq

    from rounds import address, jobs, rounds

    command = [sys.executable, "-m", "rq.cli", "worker", "--url", address, "--worker-class", "rq.SimpleWorker", "mails"]
    worker = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    queue = rq.Queue("mails", connection=redis.from_url(address))

    def result(job):
        job.refresh()
        return job.result

    try:
        rounds(lambda round: jobs(round, lambda name: queue.enqueue("rq_jobs.work", name), result))
    finally:
        worker.kill()
