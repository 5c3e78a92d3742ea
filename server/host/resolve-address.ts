import { lookup } from "node:dns/promises";

/** One address of a host, by the machine's name service; an address leads to itself. */
export async function resolveAddress(host: string): Promise<string> {
  return (await lookup(host)).address;
}
