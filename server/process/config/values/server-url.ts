import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";

/** A URL to listen on or to advertise. It names either a host and port or a Unix socket. */
export type ServerUrl = NetworkUrl | SocketUrl;

/** `http://host:port` or `https://host:port`. With port 0, the operating system chooses a port. */
export interface NetworkUrl {
  readonly scheme: "http" | "https";
  /** The host, without the brackets of an IPv6 address. */
  readonly host: string;
  readonly port: number;
  readonly text: string;
  /** Whether other processes may listen on the same port (SO_REUSEPORT). */
  readonly reusePort?: true;
}

/** `unix:///absolute/path`, or `unix://host:port`, which names the file `host:port` in the current directory. */
export interface SocketUrl {
  readonly scheme: "unix" | "unixs";
  readonly path: string;
  readonly text: string;
}

const URL_PATTERN = /^([a-zA-Z][a-zA-Z0-9+.-]*):(?:\/\/([^/?#]*))?([^?#]*)/;
const HOST_AND_PORT = /^(?:\[([^[\]]*)\]|([^:[\]]*)):(\d*)$/;
/** The highest TCP port. */
export const PORT_MAX = 65_535;

/** Checks whether the URL's scheme uses TLS. */
export function isTlsUrl(url: ServerUrl): boolean {
  return url.scheme === "https" || url.scheme === "unixs";
}

/** Parses comma-separated URLs. Like etcd, it sorts them and removes duplicates. */
export function parseServerUrls(text: string): Parsed<readonly ServerUrl[]> {
  const byText = new Map<string, ServerUrl>();
  for (const part of text.split(",")) {
    const url = parseServerUrl(part.trim());
    if (!url.ok) return url;
    byText.set(url.value.text, url.value);
  }
  const sorted = [...byText.values()].toSorted((a, b) => (a.text < b.text ? -1 : 1));
  return accepted(Object.freeze(sorted));
}

/** Parses one URL, which must have a scheme that etcd supports. */
export function parseServerUrl(text: string): Parsed<ServerUrl> {
  const [, scheme = "", authority = "", path = ""] = URL_PATTERN.exec(text) ?? [];
  switch (scheme.toLowerCase()) {
    case "http":
    case "https":
      return parseNetworkUrl(text, scheme.toLowerCase() as "http" | "https", authority, path);
    case "unix":
    case "unixs":
      return accepted({ scheme: scheme.toLowerCase() as "unix" | "unixs", path: authority + path, text });
    default:
      return rejected(`URL scheme must be http, https, unix, or unixs: ${text}`);
  }
}

function parseNetworkUrl(
  text: string,
  scheme: NetworkUrl["scheme"],
  authority: string,
  path: string,
): Parsed<NetworkUrl> {
  const address = splitHostPort(authority);
  if (address === undefined) return rejected(`URL address does not have the form "host:port": ${text}`);
  if (address.port > PORT_MAX)
    return rejected(`parse ${JSON.stringify(text)}: invalid port ":${address.port}" after host`);
  if (path !== "") return rejected(`URL must not contain a path: ${text}`);
  return accepted({ scheme, ...address, text });
}

/** Splits `host:port` or `[v6]:port`. Returns undefined if the text has neither format. */
export function splitHostPort(text: string): { host: string; port: number } | undefined {
  const match = HOST_AND_PORT.exec(text);
  if (match === null) return undefined;
  const [, bracketed, unbracketed = "", port = ""] = match;
  return { host: bracketed ?? unbracketed, port: Number(port) };
}

/** Checks whether the host is an IPv4 or IPv6 address, which needs no DNS lookup. */
export function isIpAddress(host: string): boolean {
  if (host.includes(":")) return /^[0-9a-fA-F:.]+$/.test(host) && URL.canParse(`http://[${host}]/`);
  const parts = host.split(".");
  return parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) <= 255);
}
