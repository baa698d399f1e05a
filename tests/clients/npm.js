// What programs do with clients from npm, at the port that is given. Ends with an error if something differs.
import assert from 'node:assert/strict';
import Redis from 'ioredis';
import Redis5 from 'ioredis5';
import * as redis from 'redis';
import * as redis4 from 'redis4';

const port = Number(process.argv[2]);
const host = '127.0.0.1';

async function ioredis(Client, options) {
  const client = new Client({ host, port, ...options });
  await client.flushall();
  assert.equal(await client.set('name', 'first', 'EX', 100, 'NX'), 'OK');
  assert.equal(await client.set('name', 'second', 'NX'), null);
  assert.deepEqual(await client.pipeline().incr('n').incr('n').get('n').exec(),
                   [[null, 1], [null, 2], [null, '2']]);
  assert.deepEqual(await client.multi().incr('n').get('n').exec(), [[null, 3], [null, '3']]);
  const found = [];
  for await (const keys of client.scanStream({ match: 'n*', count: 10 }))
    found.push(...keys);
  assert.deepEqual([...new Set(found)].sort(), ['n', 'name']);
  await assert.rejects(client.geopos('places', 'a'), /unknown command/);
  await client.quit();
}

async function nodeRedis(library, options) {
  const client = library.createClient({ url: `redis://${host}:${port}`, ...options });
  await client.connect();
  await client.flushAll();
  assert.equal(await client.set('name', 'first', { EX: 100, NX: true }), 'OK');
  assert.equal(await client.set('name', 'second', { NX: true }), null);
  assert.deepEqual(await client.multi().incr('n').get('n').exec(), [1, '1']);
  const counted = await Promise.all(Array.from({ length: 500 }, () => client.incr('n')));
  assert.equal(counted.at(-1), 501);
  const found = [];
  for await (const keys of client.scanIterator({ MATCH: 'n*', COUNT: 10 }))
    found.push(...[keys].flat()); // version 4: one key, version 5: several
  assert.deepEqual([...new Set(found)].sort(), ['n', 'name']);
  assert.equal(await client.get('nobody'), null);
  await client.quit();
}

const clients = {
  'ioredis 6': () => ioredis(Redis),
  'ioredis 5': () => ioredis(Redis5),
  'ioredis 6 by Sentinel': () => ioredis(Redis, { sentinels: [{ host, port }], name: 'mymaster' }),
  'ioredis 6 in database 1': () => ioredis(Redis, { db: 1 }),
  'redis 5': () => nodeRedis(redis),
  'redis 5 in database 1': () => nodeRedis(redis, { database: 1 }),
  'redis 5 with RESP 3': () => nodeRedis(redis, { RESP: 3 }),
  'redis 4': () => nodeRedis(redis4),
};
for (const [name, use] of Object.entries(clients)) {
  try {
    await use();
  } catch (error) {
    console.error(`${name}: ${error.stack}`);
    process.exit(1);
  }
}
