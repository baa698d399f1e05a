// As sentinel.py: by `ioredis` or `redis`, at each HOST:PORT that follows.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import Redis from 'ioredis';
import { createSentinel } from 'redis';

const [library, ...places] = process.argv.slice(2);
const nodes = places.map((place) => place.split(':')).map(([host, port]) => ({ host, port: Number(port) }));
const client = library === 'ioredis'
  ? new Redis({ sentinels: nodes, name: 'mymaster' })
  : createSentinel({ name: 'mymaster', sentinelRootNodes: nodes });
client.on('error', () => {}); // it connects again by itself
if (library === 'redis')
  await client.connect();
await client.incr('n');
console.log('ready');
await once(process.stdin, 'data');
const began = performance.now();
for (let done = false; !done;)
  done = await client.incr('n').then(() => true, () => sleep(10));
console.log((performance.now() - began) / 1000);
process.exit();
