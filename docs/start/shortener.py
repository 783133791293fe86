"""A URL shortener that stores links in ringkv. REDIS_URL defaults to the tutorial's cluster."""

import os
import secrets
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

kv = redis.from_url(os.environ.get("REDIS_URL", "redis://127.0.0.1:7000"), decode_responses=True)


class Shortener(BaseHTTPRequestHandler):
    def do_POST(self):
        """Store the URL in the request body and return its short name."""
        url = self.rfile.read(int(self.headers["Content-Length"])).decode()
        name = secrets.token_urlsafe(4)
        while not kv.set(f"link:{name}", url, nx=True):  # the name is taken: pick another
            name = secrets.token_urlsafe(4)
        self.answer(201, name)

    def do_GET(self):
        """/NAME redirects to the URL; /NAME/clicks returns the number of redirects."""
        name, _, what = self.path[1:].partition("/")
        if what == "clicks":
            return self.answer(200, kv.get(f"clicks:{name}") or "0")
        url = kv.get(f"link:{name}")
        if url is None:
            return self.answer(404, "no such link")
        kv.incr(f"clicks:{name}")
        self.answer(302, url, Location=url)

    def answer(self, status, text, **headers):
        self.send_response(status)
        for header, value in headers.items():
            self.send_header(header, value)
        self.end_headers()
        self.wfile.write(f"{text}\n".encode())


server = ThreadingHTTPServer(("127.0.0.1", 8000), Shortener)
print("http://127.0.0.1:8000", flush=True)
server.serve_forever()
