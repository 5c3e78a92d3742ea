import { accepted } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";
import { parseServerUrls } from "../values/server-url.ts";
import type { ServerUrl } from "../values/server-url.ts";

/** One of the initial members of a cluster. */
export interface InitialMember {
  readonly name: string;
  /** The peer URLs, sorted. The member's ID is a hash of them in this order. */
  readonly peerUrls: readonly ServerUrl[];
}

/** Parses `n=url,n=url2,m=url`. A name appears once for each of its URLs. */
export function parseInitialCluster(text: string): Parsed<readonly InitialMember[]> {
  const urlsByName = new Map<string, string[]>();
  for (const pair of text.split(",").filter((part) => part !== "")) {
    const equals = pair.indexOf("=");
    const name = equals < 0 ? pair : pair.slice(0, equals);
    const url = equals < 0 ? "" : pair.slice(equals + 1);
    urlsByName.set(name, [...(urlsByName.get(name) ?? []), url]);
  }
  const members: InitialMember[] = [];
  for (const [name, urls] of urlsByName) {
    const peerUrls = parseServerUrls(urls.join(","));
    if (!peerUrls.ok) return peerUrls;
    members.push(Object.freeze({ name, peerUrls: peerUrls.value }));
  }
  return accepted(Object.freeze(members));
}

/** Formats members in the syntax of --initial-cluster. The pairs are sorted, as in etcd's output. */
export function formatInitialCluster(members: readonly InitialMember[]): string {
  return members
    .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url.text}`))
    .toSorted()
    .join(",");
}
