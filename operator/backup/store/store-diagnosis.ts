import { StoreError, type StoreFault } from "./object-store.ts";

/** The request that failed. */
export interface StoreRequest {
  /** The store's description, such as "bucket backups at https://s3.example.com". */
  readonly description: string;
  readonly operation: string;
}

/** The classification of a failure, and the remedy for the user. */
export interface Diagnosis {
  readonly fault: StoreFault;
  readonly advice: string;
}

export const RETRY: Diagnosis = { fault: "Unavailable", advice: "the operation will be retried" };
export const ENDPOINT: Diagnosis = { fault: "Invalid", advice: "correct the store's endpoint" };
export const NOT_FOUND: Diagnosis = { fault: "NotFound", advice: "correct the key, or use another backup" };
export const ALREADY_EXISTS: Diagnosis = {
  fault: "AlreadyExists",
  advice: "backups are never overwritten: give the new backup another name",
};
const CERTIFICATE: Diagnosis = {
  fault: "Invalid",
  advice: "set the store's caCertificateRef to the CA that signed the server's certificate",
};

/** Returns the diagnoses for Node's error codes. `field` is the field of the spec that describes the store. */
export function networkDiagnoses(field: "s3" | "azure"): Readonly<Record<string, Diagnosis>> {
  return {
    ERR_INVALID_URL: ENDPOINT,
    ECONNREFUSED: RETRY,
    ECONNRESET: RETRY,
    ECONNABORTED: RETRY,
    EPIPE: RETRY,
    ETIMEDOUT: RETRY,
    EHOSTUNREACH: RETRY,
    ENETUNREACH: RETRY,
    EAI_AGAIN: RETRY,
    ERR_PROXY_TUNNEL: {
      fault: "Unavailable",
      advice: `if this persists, check the store's spec.${field}.proxy and its credentials`,
    },
    ENOTFOUND: { fault: "Unavailable", advice: "if this persists, correct the store's endpoint" },
    DEPTH_ZERO_SELF_SIGNED_CERT: CERTIFICATE,
    SELF_SIGNED_CERT_IN_CHAIN: CERTIFICATE,
    UNABLE_TO_VERIFY_LEAF_SIGNATURE: CERTIFICATE,
    UNABLE_TO_GET_ISSUER_CERT_LOCALLY: CERTIFICATE,
    CERT_SIGNATURE_FAILURE: CERTIFICATE,
    CERT_HAS_EXPIRED: { fault: "Invalid", advice: "renew the certificate of the store's endpoint" },
    ERR_TLS_CERT_ALTNAME_INVALID: {
      fault: "Invalid",
      advice: "use a host name in the store's endpoint that matches the server's certificate",
    },
    EPROTO: ENDPOINT,
    ERR_SSL_WRONG_VERSION_NUMBER: ENDPOINT,
  };
}

/** Returns the error for a failed request. `reason` is the explanation from the server or the operating system. */
export function failedRequest(
  { description, operation }: StoreRequest,
  reason: string,
  { fault, advice }: Diagnosis,
  cause?: unknown,
): StoreError {
  return new StoreError(fault, `${description}: ${operation} failed (${reason}); ${advice}`, { cause });
}

/** Returns the error for an upload whose key already exists. */
export function alreadyExists(description: string, key: string): StoreError {
  return new StoreError(ALREADY_EXISTS.fault, `${description}: ${key} already exists; ${ALREADY_EXISTS.advice}`);
}

/** Returns the bytes of a ranged read. Throws if the server sent a different number of bytes. */
export function requireExactLength(request: StoreRequest, bytes: Uint8Array, length: number): Uint8Array {
  if (bytes.length === length) return bytes;
  throw failedRequest(request, `received ${String(bytes.length)} of ${String(length)} bytes`, RETRY);
}
