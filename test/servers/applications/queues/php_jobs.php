<?php
// A queue on Predis or phpredis in Sentinel mode, in the roles of `scenario.ts`. Like a web request, each operation
// starts with a new client.
//
// Usage: php php_jobs.php predis|phpredis producer|worker
require "Predis/Autoloader.php";
Predis\Autoloader::register();

const TIMEOUT_SECONDS = 2;

function connectPredis(array $hosts, string $password)
{
    $timeouts = ["timeout" => TIMEOUT_SECONDS, "read_write_timeout" => TIMEOUT_SECONDS];
    $sentinels = array_map(fn ($host) => ["host" => $host, "port" => 26379] + $timeouts, $hosts);
    return new Predis\Client($sentinels, [
        "replication" => "sentinel",
        "service" => "mymaster",
        "parameters" => ["password" => $password] + $timeouts,
    ]);
}

function connectPhpredis(array $hosts, string $password)
{
    foreach ($hosts as $host) {
        try {
            $sentinel = version_compare(phpversion("redis"), "6", "<")
                ? new RedisSentinel($host, 26379, TIMEOUT_SECONDS, null, 0, TIMEOUT_SECONDS)
                : new RedisSentinel([
                    "host" => $host,
                    "connectTimeout" => TIMEOUT_SECONDS,
                    "readTimeout" => TIMEOUT_SECONDS,
                ]);
            $address = $sentinel->getMasterAddrByName("mymaster");
        } catch (RedisException) {
            continue;
        }
        if (!$address) continue;
        $client = new Redis();
        $client->connect($address[0], (int) $address[1], TIMEOUT_SECONDS, null, 0, TIMEOUT_SECONDS);
        $client->auth($password);
        return $client;
    }
    throw new RedisException("No box names a primary");
}

// Returns false if the operation has failed in a way that an outage explains. An unknown name ends the program.
function attempt(string $kind, callable $operation): bool
{
    $connect = $kind === "predis" ? "connectPredis" : "connectPhpredis";
    try {
        $operation($connect(explode(",", getenv("SENTINEL_HOSTS")), getenv("PASSWORD")));
        return true;
    } catch (Predis\PredisException | RedisException $error) {
        if (str_contains($error->getMessage(), "No such master")) throw $error;
        fwrite(STDERR, $error->getMessage() . "\n");
        return false;
    }
}

[, $kind, $role] = $argv;
if ($role === "producer") {
    while (($line = fgets(STDIN)) !== false) {
        $number = (int) $line;
        $isAccepted = attempt($kind, function ($client) use ($kind, $number) {
            // Predis looks for a replica if its first command is a read.
            $client->llen($kind);
            $client->rpush($kind, $number);
        });
        echo $isAccepted ? "accepted" : "refused", " $number\n";
    }
} else {
    while (true) {
        attempt($kind, function ($client) use ($kind) {
            while ($job = $client->blpop([$kind], 1)) {
                file_put_contents(getenv("DONE_FILE"), "$job[1] " . microtime(true) . "\n", FILE_APPEND);
            }
        });
        usleep(100_000);
    }
}
