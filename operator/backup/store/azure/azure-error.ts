import {
  ALREADY_EXISTS,
  failedRequest,
  NOT_FOUND,
  networkDiagnoses,
  RETRY,
  type Diagnosis,
  type StoreRequest,
} from "../store-diagnosis.ts";
import { StoreError } from "../object-store.ts";

const CREDENTIALS: Diagnosis = {
  fault: "AccessDenied",
  advice: "check the store's account and the accountKey in its Secret, or the identity of its ServiceAccount",
};
const CONTAINER: Diagnosis = { fault: "Invalid", advice: "create the container, or correct its name in the store" };
const LOCATION: Diagnosis = { fault: "Invalid", advice: "check the store's account, container and endpoint" };

/** The classification and remedy for each error code of the Blob service and of Node. */
const DIAGNOSIS_BY_CODE: Readonly<Record<string, Diagnosis>> = {
  ...networkDiagnoses("azure"),
  ENOTFOUND: { fault: "Unavailable", advice: "if this persists, correct the store's account or endpoint" },
  BlobNotFound: NOT_FOUND,
  BlobAlreadyExists: ALREADY_EXISTS,
  ConditionNotMet: ALREADY_EXISTS,
  ContainerNotFound: CONTAINER,
  ContainerBeingDeleted: CONTAINER,
  AuthorizationFailure: {
    fault: "AccessDenied",
    advice: "check the store's credentials, and that the storage account's firewall admits the cluster's nodes",
  },
  AuthorizationPermissionMismatch: {
    fault: "AccessDenied",
    advice: "assign the role Storage Blob Data Contributor to the identity of the store's ServiceAccount",
  },
  KeyBasedAuthenticationNotPermitted: {
    fault: "AccessDenied",
    advice: "allow shared key access on the storage account, or set the store's serviceAccountName",
  },
  AccountIsDisabled: { fault: "AccessDenied", advice: "enable the storage account or its subscription" },
  BlobArchived: { fault: "Archived", advice: "rehydrate the blob from the archive tier, or use another backup" },
  BlobImmutableDueToPolicy: { fault: "AccessDenied", advice: "wait until the container's retention period has passed" },
  Md5Mismatch: RETRY,
  // The SDK uses these codes for a failure that has no code of its own, and for a truncated response.
  REQUEST_SEND_ERROR: RETRY,
  PARSE_ERROR: RETRY,
  // The SDK's own policy retries these too. It does not export its list.
  ESOCKETTIMEDOUT: RETRY,
  ENOENT: RETRY,
  TIMEOUT: RETRY,
};

const DIAGNOSIS_BY_STATUS: Readonly<Record<number, Diagnosis>> = {
  400: LOCATION,
  401: CREDENTIALS,
  403: CREDENTIALS,
  // Azure reports a missing blob with an error code. A 404 without a known code may come from some other web server.
  404: LOCATION,
  408: RETRY,
  429: RETRY,
};

interface AzureFailure extends Error {
  readonly code?: string;
  readonly statusCode?: number;
  /** The error code from the response header. The response to a HEAD request has its code only there. */
  readonly details?: { readonly errorCode?: string };
}

/** Translates an error of the Azure SDK. An error that came from neither a server nor the network is returned unchanged. */
export function azureStoreError(error: unknown, request: StoreRequest): unknown {
  if (!(error instanceof Error) || error instanceof StoreError) return error;
  const { details, code: sdkCode, statusCode, message } = error as AzureFailure;
  const code = details?.errorCode ?? sdkCode;
  const isUnparsedErrorResponse = statusCode !== undefined && statusCode >= 400 && code === "PARSE_ERROR";
  const diagnosis =
    (code !== undefined && !isUnparsedErrorResponse && diagnoseCode(code)) || diagnoseStatus(statusCode);
  if (!diagnosis) return error;
  // Keep only the first line. The other lines hold a request ID and a time, which would change the status condition at
  // every attempt.
  const [firstLine = ""] = isUnparsedErrorResponse ? [] : message.split("\n");
  const reasonParts = [
    code === undefined || isUnparsedErrorResponse ? `status ${String(statusCode)}` : code,
    firstLine.slice(0, 200),
  ];
  return failedRequest(request, reasonParts.filter((part) => part !== "").join(": "), diagnosis, error);
}

function diagnoseCode(code: string): Diagnosis | undefined {
  return Object.hasOwn(DIAGNOSIS_BY_CODE, code) ? DIAGNOSIS_BY_CODE[code] : undefined;
}

function diagnoseStatus(status: number | undefined): Diagnosis | undefined {
  if (status === undefined) return undefined;
  if (status >= 500) return RETRY;
  return (
    DIAGNOSIS_BY_STATUS[status] ?? {
      fault: "Unexpected",
      advice: "look up this code in the Blob service's documentation",
    }
  );
}
