/** Launches etcd with the options in its argument, prints the process ID, and runs until killed. */
import { type LaunchOptions, launchEtcd } from '../../../../../src/adapters/etcd/process/launch.ts';

const options = JSON.parse(process.argv[2] ?? '') as LaunchOptions;
const etcd = await launchEtcd(options);
process.stdout.write(`${etcd.pid}\n`);
setInterval(() => undefined, 1000);
