/** Takes a round trip in ms and URLs. Prints their delayed URLs, and exits when stdin closes. */
import { startDelayingProxy } from '../test/support/delaying-proxy.ts';

const [roundTripMs, ...urls] = process.argv.slice(2);
const proxies = await Promise.all(urls.map((url) => startDelayingProxy(url, Number(roundTripMs))));
console.log(proxies.map(({ url }) => url).join());
process.stdin.resume().once('end', () => process.exit());
