<?php
// Laravel's queue at a port. `backlog.php PORT delay COUNT` adds jobs that are all due; `fill` adds jobs until the store
// is full; `work COUNT` works up to so many, as `queue:work` does. The last two print how many.
require '/usr/share/php/Illuminate/Queue/autoload.php';
require '/usr/share/php/Illuminate/Redis/autoload.php';

[, $port, $task] = $argv;
$count = (int)($argv[3] ?? 0);
$app = new Illuminate\Container\Container();
$redis = new Illuminate\Redis\RedisManager($app, 'phpredis',
    ['default' => ['host' => '127.0.0.1', 'port' => (int)$port, 'read_timeout' => 600]]);
$queue = new Illuminate\Queue\RedisQueue($redis);
$queue->setContainer($app);
$queue->setConnectionName('redis');
$data = ['text' => str_repeat('x', 200)];

if ($task === 'delay') {
    // One job shows the form; a million round trips would take longer than what is tested.
    $queue->later(-1, 'Job', $data);
    $job = json_decode($redis->zrange('queues:default:delayed', 0, 0)[0], true);
    for ($i = 1; $i < $count; $i += 1000) {
        $words = [];
        for ($j = $i; $j < min($i + 1000, $count); $j++) {
            $ids = ['uuid' => (string)Illuminate\Support\Str::uuid(), 'id' => bin2hex(random_bytes(16))];
            array_push($words, 1, json_encode(array_merge($job, $ids)));
        }
        $redis->zadd('queues:default:delayed', ...$words);
    }
} elseif ($task === 'fill') {
    // Laravel does not see the errors of a full store.
    for ($size = -1; $size < ($now = $queue->size()); $size = $now)
        for ($i = 0; $i < 50; $i++)
            try {
                $queue->push('Job', ['text' => str_repeat('x', 4000)]);
            } catch (RedisException) {
            }
    echo $size;
} else {
    for ($worked = 0; $worked < $count && ($job = $queue->pop()); $worked++)
        $job->delete();
    echo $worked;
}
