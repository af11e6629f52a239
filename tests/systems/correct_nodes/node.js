// A correct implementation of the lab in JavaScript, for scripts/acceptance/correct-nodes.
const http = require("node:http");
const { setTimeout: sleep } = require("node:timers/promises");

const env = process.env;
const followers = env.FOLLOWERS.split(",");
const quorum = Number(env.WRITE_QUORUM);
const [minDelay, maxDelay] = [Number(env.MIN_DELAY_MS), Number(env.MAX_DELAY_MS)];
const store = new Map();
let version = 0;

async function send(url, entry) {
  await sleep(minDelay + Math.random() * (maxDelay - minDelay));
  const signal = AbortSignal.timeout(1000 * env.REPLICATION_TIMEOUT_S);
  const response = await fetch(url, { method: "POST", body: JSON.stringify(entry), signal });
  await response.text();
  return response.ok;
}

function replicate(path, entry) {
  return new Promise((resolve) => {
    let acks = 0;
    const requests = followers.map(async (follower) => {
      if ((await send(follower + path, entry)) && ++acks >= quorum) resolve(true);
    });
    Promise.allSettled(requests).then(() => resolve(false));
  });
}

async function handle(request) {
  const path = request.url;
  if (request.method === "GET") return store.has(path) ? [200, store.get(path)] : [404];
  const entry = JSON.parse(Buffer.concat(await request.toArray()));
  if (request.method === "POST") {
    if (entry.version > (store.get(path)?.version ?? 0)) store.set(path, entry);
    return [200];
  }
  if (env.ROLE !== "leader") return [403];
  entry.version = ++version;
  store.set(path, entry);
  return [(await replicate(path, entry)) ? 200 : 503];
}

http
  .createServer(async (request, response) => {
    const [status, body = {}] = await handle(request).catch(() => [400]);
    response.writeHead(status).end(JSON.stringify(body));
  })
  .listen(env.PORT, "127.0.0.1");
