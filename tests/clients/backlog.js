// BullMQ's queue at a port. `backlog.js PORT add COUNT` adds waiting jobs; `drain` and `clean` remove all of them with one
// script. It prints how many jobs there are afterwards.
import { Queue } from 'bullmq';

const [port, task, count] = process.argv.slice(2);
const queue = new Queue('backlog', { connection: { host: '127.0.0.1', port: Number(port) } });

if (task === 'drain')
  await queue.drain();
if (task === 'clean')
  await queue.clean(0, 0, 'wait');
for (let i = 0; task === 'add' && i < count; i += 500)
  await queue.addBulk(Array.from({ length: Math.min(500, count - i) }, (_, n) => ({ name: 'job', data: { n } })));
console.log(await queue.count());
await queue.close();
