import { lookup } from "node:dns/promises";

/** Resolves a host name to one IP address with the system's resolver. An IP address resolves to itself. */
export async function resolveAddress(host: string): Promise<string> {
  return (await lookup(host)).address;
}
