import { statSync, unlinkSync } from "node:fs";
import { connect } from "node:net";
import type { Config } from "../config/config.ts";
import type { ServerUrl } from "../config/values/server-url.ts";
import { listenTarget } from "../../api/grpc/listener/listen-target.ts";
import type { SharedListener } from "../../api/grpc/listener/shared-listener.ts";

/** The listen URLs of a member. */
export type ListenUrls = Pick<Config, "listenPeerUrls"> &
  Partial<Pick<Config, "listenClientUrls" | "listenClientHttpUrls" | "listenMetricsUrls">>;

/** Groups URLs by address. One listener serves each group, and detects TLS from the first byte of a connection. */
export function groupByAddress(urls: readonly ServerUrl[]): Iterable<readonly ServerUrl[]> {
  return Map.groupBy(urls, (url) =>
    "host" in url && url.port !== 0 ? `${url.host}:${String(url.port)}` : url.text,
  ).values();
}

/** Binds a listener to a listen URL. As in etcd, a stale Unix socket that a killed process left behind is replaced. */
export async function bindUrl(listener: SharedListener, url: ServerUrl, all: ListenUrls): Promise<void> {
  if ("path" in url && isSocket(url.path) && !(await hasListener(url.path))) unlinkSync(url.path);
  await listener.listen(listenTarget(url), { isIpv4Only: "port" in url && hasIpv6Url(all, url.port) });
}

/** Checks whether a URL names the port on an IPv6 address. It could not be bound after all IPv6 addresses. */
function hasIpv6Url(all: ListenUrls, port: number): boolean {
  return [all.listenPeerUrls, all.listenClientUrls, all.listenClientHttpUrls, all.listenMetricsUrls]
    .flatMap((urls) => urls ?? [])
    .some((url) => "port" in url && url.port === port && url.host.includes(":"));
}

function isSocket(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isSocket() === true;
}

/** Checks whether a process accepts connections on a Unix socket. */
function hasListener(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path, () => {
      socket.destroy();
      resolve(true);
    });
    socket.on("error", (error: NodeJS.ErrnoException) => resolve(error.code !== "ECONNREFUSED"));
  });
}
