// BullMQ as the load of tests/bench/workloads.py: `bullmq_load.js HOST PORT`. Each line of the input, "add COUNT",
// "bulk COUNT" or "work COUNT", is carried out and answered with a line of JSON. `work` takes what `bulk` has added.
import { createInterface } from 'node:readline';
import { Queue, Worker } from 'bullmq';

const AT_ONCE = 50;
const BULK = 100;
const KEPT = 100; // of the completed jobs
const DATA = { to: 'ada@example.org', text: 'x'.repeat(100) };

const connection = { host: process.argv[2], port: Number(process.argv[3]), maxRetriesPerRequest: null };
const single = new Queue('single', { connection });
const bulk = new Queue('bulk', { connection });
const worker = new Worker('bulk', async () => 'sent',
                          { connection, concurrency: AT_ONCE, removeOnComplete: { count: KEPT }, autorun: false });
worker.on('error', (error) => { throw error; });

const steps = {
  async add(count) {
    let left = count;
    await Promise.all(Array.from({ length: AT_ONCE }, async () => {
      while (left-- > 0)
        await single.add('mail', DATA);
    }));
  },
  async bulk(count) {
    for (let left = count; left > 0; left -= BULK)
      await bulk.addBulk(Array.from({ length: Math.min(left, BULK) }, () => ({ name: 'mail', data: DATA })));
  },
  async work(count) {
    let left = count;
    await new Promise((done) => {
      worker.removeAllListeners('completed').on('completed', () => --left === 0 && done());
      worker.resume();
    });
  },
};

await Promise.all([single, bulk, worker].map((one) => one.waitUntilReady()));
for await (const line of createInterface({ input: process.stdin })) {
  const [step, count] = line.split(' ');
  const began = performance.now();
  await steps[step](Number(count));
  const seconds = (performance.now() - began) / 1000;
  if (step === 'work')
    await worker.pause();
  console.log(JSON.stringify({ count: Number(count), seconds }));
}
process.exit();
