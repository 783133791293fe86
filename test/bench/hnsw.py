"""Measures hnswlib for the vectors group.

The arguments are those of measure. Standard input has the queries and then the images, with a byte for each pixel.
The output is JSON: the CPU time of each round, and the neighbors of each query.
"""

import json
import sys
import time

import hnswlib
import numpy as np
from numpy.typing import NDArray

IMAGES_PER_STEP: int = 10_000


def build(images: NDArray[np.float32]) -> hnswlib.Index:
    graph = hnswlib.Index(space="cosine", dim=images.shape[1])
    graph.init_index(max_elements=len(images), M=16, ef_construction=200)
    for first in range(0, len(images), IMAGES_PER_STEP):
        print(f"        hnswlib: indexed {first} of {len(images)} images", file=sys.stderr)
        end = min(first + IMAGES_PER_STEP, len(images))
        graph.add_items(images[first:end], np.arange(first, end))
    graph.set_ef(40)
    return graph


def measure(pixels: int, queries: int, neighbors: int, rounds: int) -> None:
    vectors = np.frombuffer(sys.stdin.buffer.read(), dtype=np.uint8).reshape(-1, pixels).astype(np.float32)
    graph = build(vectors[queries:])
    seconds: list[float] = []
    found: list[list[str]] = []
    for _ in range(rounds):
        start = time.process_time()
        labels, _distances = graph.knn_query(vectors[:queries], k=neighbors, num_threads=1)
        seconds.append(time.process_time() - start)
        found = labels.astype(str).tolist()
    json.dump({"cpuSeconds": seconds, "neighbors": found}, sys.stdout)


if __name__ == "__main__":
    measure(*map(int, sys.argv[1:]))
