<?php
// PHP sessions with session locking, as web servers use them.

ini_set('session.save_handler', 'redis');
['host' => $host, 'port' => $port, 'path' => $path] = parse_url(getenv('REDIS_URL'));
ini_set('session.save_path', "tcp://$host:$port?database=" . substr($path, 1));
ini_set('redis.session.locking_enabled', '1');
ini_set('session.use_cookies', '0');
ini_set('session.cache_limiter', '');

function visit(string $id, callable $page) {
    for ($end = microtime(true) + 30; microtime(true) < $end; usleep(50000)) {
        session_id($id);
        if (!@session_start()) continue;
        $shown = $page();
        if (@session_write_close()) return $shown;
    }
    throw new Exception('the session does not open');
}

while ($line = fgets(STDIN)) {
    try {
        for ($i = 0; $i < 10; $i++) {
            $id = 'session' . trim($line) . '-' . $i;
            visit($id, function () use ($id) { $_SESSION['name'] = $id; });
            $known = visit($id, fn() => $_SESSION['name'] ?? '');
            if ($known !== $id) throw new Exception("$id is known as '$known'");
        }
        echo "ok\n";
    } catch (Exception $e) {
        echo 'error ' . $e->getMessage() . "\n";
    }
}
