import { isThrottlingError, isTransientError } from "@smithy/core/retry";
import type { StoreFault } from "../object-store.ts";
import {
  ALREADY_EXISTS,
  failedRequest,
  NOT_FOUND,
  networkDiagnoses,
  RETRY,
  type Diagnosis,
  type StoreRequest,
} from "../store-diagnosis.ts";

const CREDENTIALS: Diagnosis = {
  fault: "AccessDenied",
  advice: "check the credentials in the store's Secret, or the role of its ServiceAccount",
};
const PERMISSIONS: Diagnosis = {
  fault: "AccessDenied",
  advice: "grant this permission to the user in the store's Secret, or to the role of its ServiceAccount",
};
const CREDENTIALS_AGENT: Diagnosis = {
  fault: "Unavailable",
  advice: "check that the Pod Identity agent runs on the node, and that the store's ServiceAccount has a role",
};
/** STS also refuses a valid token while it cannot fetch the issuer's keys, so Amazon's SDK for Go retries. */
const IDENTITY_PROVIDER: Diagnosis = {
  fault: "Unavailable",
  advice: "if this persists, check that STS trusts and can reach the identity provider of this Kubernetes cluster",
};
const REGION: Diagnosis = { fault: "Invalid", advice: "correct the store's region and endpoint" };
const BUCKET: Diagnosis = { fault: "Invalid", advice: "create the bucket, or correct its name in the store" };
const FULL: Diagnosis = { fault: "NoSpace", advice: "free up space in the store" };

/** The faults that the SDK's rules for retries overrule. For example, it corrects a skewed clock for the next request. */
const OVERRULED_FAULTS: readonly (StoreFault | undefined)[] = [undefined, "AccessDenied", "Invalid", "Unexpected"];

/**
 * The classification and remedy for each S3 error code, which compatible servers share, and for the error names of Node
 * and the SDK. It omits the codes that the SDK itself retries.
 */
const DIAGNOSIS_BY_NAME: Readonly<Record<string, Diagnosis>> = {
  ...networkDiagnoses("s3"),
  NoSuchKey: NOT_FOUND,
  NotFound: NOT_FOUND,
  NoSuchVersion: NOT_FOUND,
  PreconditionFailed: ALREADY_EXISTS,
  AccessDenied: PERMISSIONS,
  AllAccessDisabled: PERMISSIONS,
  Forbidden: PERMISSIONS,
  InvalidAccessKeyId: CREDENTIALS,
  SignatureDoesNotMatch: CREDENTIALS,
  NoSuchUser: CREDENTIALS,
  NoSuchAccessKey: CREDENTIALS,
  XAdminNoSuchUser: CREDENTIALS,
  XAdminUserNotFound: CREDENTIALS,
  ExpiredToken: CREDENTIALS,
  InvalidToken: CREDENTIALS,
  InvalidSecurity: CREDENTIALS,
  TokenRefreshRequired: CREDENTIALS,
  InvalidIdentityTokenException: IDENTITY_PROVIDER,
  IDPCommunicationErrorException: IDENTITY_PROVIDER,
  ExpiredTokenException: CREDENTIALS,
  CredentialsProviderError: {
    fault: "AccessDenied",
    advice: "give the store's ServiceAccount a role, or set credentialsSecretRef",
  },
  RequestTimeTooSkewed: { fault: "Invalid", advice: "synchronize the clocks of this node and the S3 server" },
  InvalidObjectState: { fault: "Archived", advice: "restore the object from its Glacier class, or use another backup" },
  NoSuchBucket: BUCKET,
  InvalidBucketName: BUCKET,
  PermanentRedirect: REGION,
  TemporaryRedirect: REGION,
  AuthorizationHeaderMalformed: REGION,
  IllegalLocationConstraintException: REGION,
  InvalidRegion: REGION,
  QuotaExceeded: FULL,
  InsufficientStorage: FULL,
  XMinioStorageFull: FULL,
  EntityTooLarge: FULL,
  ServiceUnavailable: RETRY,
  InternalError: RETRY,
  OperationAborted: RETRY,
  // Another request for the key was in flight, such as our own earlier attempt. The object need not exist.
  ConditionalRequestConflict: RETRY,
  // The upload was cleaned up while it was in progress. A new upload can succeed.
  NoSuchUpload: RETRY,
  IncompleteBody: RETRY,
  BadDigest: RETRY,
  XAmzContentSHA256Mismatch: RETRY,
};

/** The diagnoses for responses without a known error code. A response to a HEAD request never has an error code. */
const DIAGNOSIS_BY_STATUS: Readonly<Record<number, Diagnosis>> = {
  301: REGION,
  307: REGION,
  400: { fault: "Invalid", advice: "check the store's endpoint, region and bucket" },
  401: CREDENTIALS,
  403: {
    fault: "AccessDenied",
    advice: "check the credentials in the store's Secret, or the role of its ServiceAccount",
  },
  // S3 reports a missing object with an error code. A 404 without a known code may come from some other web server.
  404: { fault: "Invalid", advice: "check the store's endpoint, bucket and credentials" },
  408: RETRY,
  412: ALREADY_EXISTS,
  507: FULL,
};

/**
 * Translates an error of the S3 client. An error that came from neither a server nor the network is a bug, and is
 * returned unchanged.
 */
export function s3StoreError(error: unknown, request: StoreRequest): unknown {
  if (!(error instanceof Error)) return error;
  const { names, status } = errorIdentifiers(error);
  const knownName = names.find((name) => Object.hasOwn(DIAGNOSIS_BY_NAME, name));
  const ownDiagnosis = knownName === undefined ? diagnoseStatus(status, names) : diagnoseName(knownName);
  const isOverruled = isRetriedBySdk(error) && OVERRULED_FAULTS.includes(ownDiagnosis?.fault);
  const diagnosis = isOverruled ? retried(knownName === undefined ? undefined : ownDiagnosis) : ownDiagnosis;
  if (!diagnosis) return error;
  const reason = knownName ?? serverCode(error) ?? (status === undefined ? error.name : `status ${String(status)}`);
  const messageSuffix =
    error.message === "" || error.message === reason || error.message === "UnknownError" ? "" : `: ${error.message}`;
  // Google Cloud Storage returns generic messages, and names the cause in the `Details` element.
  const { Details } = error as { readonly Details?: unknown };
  return failedRequest(
    request,
    `${reason}${messageSuffix}${typeof Details === "string" ? ` ${Details}` : ""}`,
    diagnosis,
    error,
  );
}

/**
 * EKS names its Pod Identity agent in a variable that the SDK reads. On a new node, a pod can start before the agent
 * responds. The SDK reports that with the same error as a missing role.
 */
function diagnoseName(name: string): Diagnosis | undefined {
  const hasAgent = process.env["AWS_CONTAINER_CREDENTIALS_FULL_URI"] !== undefined;
  return name === "CredentialsProviderError" && hasAgent ? CREDENTIALS_AGENT : DIAGNOSIS_BY_NAME[name];
}

function isRetriedBySdk(error: Error): boolean {
  const sdkError = error as Parameters<typeof isTransientError>[0];
  return isThrottlingError(sdkError) || isTransientError(sdkError);
}

/** Returns the diagnosis for a retry. It keeps the remedy for a known error code. */
function retried(known: Diagnosis | undefined): Diagnosis {
  return known ? { fault: "Unavailable", advice: `if this persists, ${known.advice}` } : RETRY;
}

function diagnoseStatus(status: number | undefined, names: readonly string[]): Diagnosis | undefined {
  if (status === undefined) return names.includes("AggregateError") ? RETRY : undefined;
  if (status >= 500) return DIAGNOSIS_BY_STATUS[status] ?? RETRY;
  return DIAGNOSIS_BY_STATUS[status] ?? { fault: "Unexpected", advice: "check the S3 server's log" };
}

function serverCode(error: Error): string | undefined {
  return "Code" in error && typeof error.Code === "string" ? error.Code : undefined;
}

/** Returns an error's codes and names, the most specific first, and the HTTP status if there was a response. */
function errorIdentifiers(error: Error): { readonly names: readonly string[]; readonly status: number | undefined } {
  const { code, $metadata } = error as {
    readonly code?: unknown;
    readonly $metadata?: { readonly httpStatusCode?: number };
  };
  const causeNames = error.cause instanceof Error ? errorIdentifiers(error.cause).names : [];
  const names = [serverCode(error), code, error.name, ...causeNames].filter((name) => typeof name === "string");
  return { names, status: $metadata?.httpStatusCode };
}
