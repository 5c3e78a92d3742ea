import { readFile } from "node:fs/promises";
import { isIP } from "node:net";
import { messageOf } from "../../lib/base/message-of.ts";
import { fileText } from "../../process/config/sources/file-text.ts";
import { PORT_MAX, splitHostPort } from "../../process/config/values/server-url.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { addressOf, type Remote } from "../../api/proxy/tcp/remote-picker.ts";
import { ProxyStartupError } from "../proxy-main.ts";

/** The file is polled, because the kubelet replaces a mounted one by swapping a symbolic link further up. */
const READ_EVERY_MS = 1000;
const HOST_NAME = /^[\w.-]+$/;

/** Parses endpoints into hosts and ports, ignoring any scheme. */
export function parseRemotes(endpoints: readonly string[]): readonly Remote[] {
  return endpoints.map((endpoint) => {
    const remote = parseRemote(endpoint);
    if (!remote)
      throw new ProxyStartupError(`error parsing endpoint ${JSON.stringify(hostAndPort(endpoint))}`, "stdout");
    return remote;
  });
}

function parseRemote(endpoint: string): Remote | undefined {
  const address = splitHostPort(hostAndPort(endpoint));
  // As in etcd, a port that is out of range becomes 0, on which nothing listens.
  return address && { host: address.host, port: address.port > PORT_MAX ? 0 : address.port, priority: 0, weight: 0 };
}

/** Removes the scheme and the path of a URL. A path with a colon stays, because it is another endpoint. */
function hostAndPort(endpoint: string): string {
  return /^[a-z]+:\/\/([^/]+)(?:\/[^:]*)?$/i.exec(endpoint)?.[1] ?? endpoint;
}

/**
 * Reads the endpoints of --endpoints-file, which commas, semicolons or white space separate. `#` begins a comment.
 * Rejects if the file lists none, or an invalid one.
 */
export async function readEndpointsFile(path: string): Promise<readonly Remote[]> {
  const text = await readFile(path)
    .then(fileText)
    .catch((error: unknown) => {
      throw new ProxyStartupError(`cannot read --endpoints-file ${path}: ${messageOf(error)}`);
    });
  const list = text.replaceAll(/#.*/g, "");
  if (/^[ \t]*;[; \t]*[^\s;]/m.test(list))
    throw new ProxyStartupError(`a line of ${path} starts with ";": remove that, or begin a comment with "#"`);
  const remotes = (list.match(/[^\s,;]+/g) ?? []).map((endpoint) => {
    const remote = parseRemote(endpoint);
    if (remote && remote.port !== 0 && (HOST_NAME.test(remote.host) || isIP(remote.host))) return remote;
    throw new ProxyStartupError(`${JSON.stringify(endpoint)} in ${path} is not a valid host and port`);
  });
  if (remotes.length === 0) throw new ProxyStartupError(`no endpoints found in ${path}`);
  return remotes;
}

/**
 * Calls `apply` whenever the file lists other endpoints. If the file is unusable or `apply` rejects, the last endpoints
 * stay, and the problem is logged once.
 */
export function followEndpointsFile(
  path: string,
  { initial, clock, logger }: { readonly initial: readonly Remote[]; readonly clock: Clock; readonly logger: Logger },
  apply: (remotes: readonly Remote[]) => Promise<void>,
): void {
  let applied = initial.map(addressOf);
  let lastProblem: string | undefined;
  const check = async (): Promise<void> => {
    try {
      const remotes = await readEndpointsFile(path);
      const endpoints = remotes.map(addressOf);
      if (endpoints.join() !== applied.join()) {
        await apply(remotes);
        applied = endpoints;
        logger.info("the endpoints file has changed", { endpoints });
      }
      lastProblem = undefined;
    } catch (error) {
      const problem = messageOf(error);
      if (problem !== lastProblem)
        logger.warn("ignoring the endpoints file; keeping the endpoints", { error: problem });
      lastProblem = problem;
    }
    clock.after(READ_EVERY_MS, () => void check());
  };
  clock.after(READ_EVERY_MS, () => void check());
}
