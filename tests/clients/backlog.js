// BullMQ's queue at a port. It reads lines: `add COUNT` adds waiting jobs; `drain` and `clean` remove all of them with one
// script. After each it prints how many jobs there are.
import { createInterface } from 'node:readline';
import { Queue } from 'bullmq';

const queue = new Queue('backlog', { connection: { host: '127.0.0.1', port: Number(process.argv[2]) } });

for await (const line of createInterface({ input: process.stdin })) {
  const [task, count] = line.split(' ');
  if (task === 'drain')
    await queue.drain();
  if (task === 'clean')
    await queue.clean(0, 0, 'wait');
  for (let i = 0; task === 'add' && i < count; i += 500)
    await queue.addBulk(Array.from({ length: Math.min(500, count - i) }, (_, n) => ({ name: 'job', data: { n } })));
  console.log(await queue.count());
}
await queue.close();
