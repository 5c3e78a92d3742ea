import { isMapping } from "../../lib/base/is-mapping.ts";

/** The part of etcd's v2 keys API (etcd 3.5 and earlier) that discovery needs. */
export interface V2Keys {
  /** Reads a key, or a folder with its children. Rejects with an UnavailableError if a retry may succeed. */
  get(path: string): Promise<V2Response>;
  /** Creates a key, which must not exist yet. */
  create(path: string, value: string): Promise<V2Response>;
  /**
   * Waits for the first change after an index, either to a key or within a folder. Rejects with an UnavailableError as
   * `get` does.
   */
  waitForChange(index: number, path: string, scope: "key" | "folder"): Promise<V2Response>;
}

/** A successful response, with the node that was read or changed. */
export interface V2Response {
  readonly node: V2Node;
  /** The service's index at the time of the response. Later changes have a higher index. */
  readonly index: number;
}

/** A key or a folder. */
export interface V2Node {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  /** The children of a folder. */
  readonly nodes: readonly V2Node[];
}

/** An error response from the service. */
export class V2KeysError extends Error {
  override readonly name = "V2KeysError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** Thrown if a response does not come from a v2 keys API. */
export class NoV2KeysError extends Error {
  override readonly name = "NoV2KeysError";
}

/** Thrown if a retry may succeed, for example because the service is unreachable or has no leader. */
export class UnavailableError extends Error {
  override readonly name = "UnavailableError";
}

/** The service's error code for a key that already exists. */
export const V2_NODE_EXISTS = 105;

/** Parses the body of a successful response. Returns undefined if it is not a v2 API response. */
export function parseV2Response(body: string, index: string | undefined): V2Response | undefined {
  const response = parseObject(body);
  const node = response && readNode(response["node"]);
  return node && { node, index: Number(index ?? 0) };
}

/**
 * Parses the body of an error response, and formats the message as etcd does. Returns undefined if it is not a v2 API
 * response.
 */
export function parseV2Error(body: string): V2KeysError | undefined {
  const response = parseObject(body);
  if (response === undefined) return undefined;
  const { errorCode = 0, message = "", cause = "", index = 0 } = response;
  return new V2KeysError(
    Number(errorCode),
    `${String(errorCode)}: ${String(message)} (${String(cause)}) [${String(index)}]`,
  );
}

function readNode(value: unknown): V2Node | undefined {
  if (!isMapping(value)) return undefined;
  // The root node has no key.
  const { key = "", value: text, createdIndex, modifiedIndex, nodes } = value;
  if (typeof key !== "string") return undefined;
  const children = Array.isArray(nodes) ? nodes.map(readNode).filter((node) => node !== undefined) : [];
  return {
    key,
    value: typeof text === "string" ? text : "",
    createdIndex: Number(createdIndex ?? 0),
    modifiedIndex: Number(modifiedIndex ?? 0),
    nodes: children,
  };
}

function parseObject(text: string): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isMapping(value) ? value : undefined;
  } catch {
    return undefined;
  }
}
