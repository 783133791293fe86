<?php
// Predis through Sentinel, with default options. The argument is a sentinelConfig; see sentinel_test.go.
// Each request has its own client, as in a web application, so reads go to a replica.

require 'Predis/Autoloader.php';
Predis\Autoloader::register();

$config = json_decode($argv[1], true);
$options = ['replication' => 'sentinel', 'service' => $config['name'], 'parameters' => ['password' => $config['password']]];

echo "ready\n";
while (($line = fgets(STDIN)) !== false) {
    $words = explode(' ', trim($line));
    try {
        $client = new Predis\Client($config['sentinels'], $options);
        if ($words[0] === 'set') {
            $client->set($words[1], $words[2]);
            echo "ok\n";
        } else {
            echo 'value ' . $client->get($words[1]) . "\n";
        }
    } catch (Exception $e) { // the Go test decides whether the error is acceptable
        echo 'error ' . get_class($e) . ' ' . $e->getMessage() . "\n";
    }
}
