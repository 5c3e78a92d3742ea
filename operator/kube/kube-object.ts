import type { V1ObjectMeta } from "@kubernetes/client-node";
import type { JsonOf } from "../types/json-of.ts";

/** The metadata of an object that exists. */
export type KubeMeta = JsonOf<V1ObjectMeta> & { readonly name: string };

/** An object in the JSON form that the API server returns. Timestamps are strings. */
export interface KubeObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: KubeMeta;
}

/** An object to be written. The `ResourceKind` that is passed with it determines its kind. */
export interface DesiredKubeObject {
  readonly apiVersion?: string;
  readonly kind?: string;
  readonly metadata?: { readonly name?: string; readonly namespace?: string };
}

/** A type of the client library as the API server returns it, which always includes a kind, a name and a UID. */
export type Stored<T> = JsonOf<T> & {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly uid: string; readonly resourceVersion: string };
};
