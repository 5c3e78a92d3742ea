import { decodeUtf8 } from "../../lib/base/utf8-text.ts";
import { parseMemberContext } from "./member-json.ts";

/** A node of the v2 store: a value or a directory. */
type Tree = string | { readonly [name: string]: Tree };

/**
 * The membership in the format of etcd's v2 store, which a snapshot message carries in addition to the database. Kvorum
 * never reads it, and writes it only for etcd peers. etcd up to 3.6 applies every membership change to its v2 store
 * too, and panics if the member is missing there.
 */
export class V2Store {
  readonly #members: Record<string, Tree> = {};
  readonly #removed: Record<string, Tree> = {};
  #version: string | undefined;

  /** Loads a row of the database. Rows that hold neither membership nor the cluster version are skipped. */
  load(bucket: string, key: Uint8Array, value: Uint8Array): void {
    if (bucket === "members") this.#members[decodeUtf8(key)] = memberTree(decodeUtf8(value));
    else if (bucket === "members_removed") this.#removed[decodeUtf8(key)] = "";
    else if (bucket === "cluster" && decodeUtf8(key) === "clusterVersion") this.#version = decodeUtf8(value);
  }

  /** Encodes the store as the `data` of a Raft snapshot. */
  encode(): Uint8Array {
    const version = this.#version;
    const cluster = {
      members: this.#members,
      removed_members: this.#removed,
      ...(version !== undefined && { version }),
    };
    return new TextEncoder().encode(JSON.stringify({ Root: nodeOf([], { 0: cluster, 1: {} }) }));
  }
}

function memberTree(json: string): Tree {
  const { peerUrls, isLearner, name, clientUrls } = parseMemberContext(json).member;
  return {
    raftAttributes: JSON.stringify({ peerURLs: peerUrls, isLearner }),
    attributes: JSON.stringify({ name, clientURLs: clientUrls }),
  };
}

function nodeOf(path: readonly string[], tree: Tree): object {
  const Path = `/${path.join("/")}`;
  if (typeof tree === "string") return { Path, Value: tree };
  const children = Object.entries(tree).map(([name, child]) => [name, nodeOf([...path, name], child)] as const);
  return { Path, Children: Object.fromEntries(children) };
}

interface StoredNode {
  readonly Children?: Readonly<Record<string, StoredNode>> | null;
}

/**
 * Checks whether an encoded v2 store holds keys, users or roles. `/0` is the membership, and `/2` keeps its empty
 * directories after the last user is deleted (etcd membership/storev2.go: IsMetaStoreOnly).
 */
export function hasV2Content(data: Uint8Array): boolean {
  const { Root } = JSON.parse(decodeUtf8(data)) as { readonly Root?: StoredNode };
  const children = (node: StoredNode): readonly StoredNode[] => Object.values(node.Children ?? {});
  return Object.entries(Root?.Children ?? {}).some(
    ([name, node]) => name !== "0" && (name === "2" ? children(node).flatMap(children) : children(node)).length > 0,
  );
}
