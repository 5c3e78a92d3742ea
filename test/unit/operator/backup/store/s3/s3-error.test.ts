import { S3ServiceException } from "@aws-sdk/client-s3";
import { expect, onTestFinished, test, vi } from "vitest";
import { StoreError, type StoreFault } from "#/operator/backup/store/object-store.ts";
import { s3StoreError } from "#/operator/backup/store/s3/s3-error.ts";

const context = { description: "bucket b at http://s3:9000", operation: "reading k" };

function serviceError(name: string, httpStatusCode: number, message = "said the server"): Error {
  return new S3ServiceException({ name, message, $fault: "client", $metadata: { httpStatusCode } });
}

function systemError(code: string, message = `connect ${code} 10.0.0.1:9000`): Error {
  return Object.assign(new Error(message), { code });
}

const cases: readonly (readonly [what: string, Error, StoreFault])[] = [
  ["no such key", serviceError("NoSuchKey", 404), "NotFound"],
  ["HEAD of a missing object", serviceError("NotFound", 404, "UnknownError"), "NotFound"],
  ["an object in Glacier", serviceError("InvalidObjectState", 403), "Archived"],
  ["no such bucket", serviceError("NoSuchBucket", 404), "Invalid"],
  ["a wrong key ID", serviceError("InvalidAccessKeyId", 403), "AccessDenied"],
  ["a wrong secret", serviceError("SignatureDoesNotMatch", 403), "AccessDenied"],
  ["no permission", serviceError("AccessDenied", 403), "AccessDenied"],
  ["an expired token", serviceError("ExpiredToken", 400), "AccessDenied"],
  ["HEAD without permission", serviceError("UnknownError", 403, "UnknownError"), "AccessDenied"],
  ["HEAD of a bucket in another region", serviceError("301", 301, "UnknownError"), "Invalid"],
  ["a request signed for another region", serviceError("AuthorizationHeaderMalformed", 400), "Invalid"],
  ["a bad request", serviceError("WhoKnows", 400), "Invalid"],
  ["a 404 with an unknown error code", serviceError("Whatever", 404), "Invalid"],
  ["an unknown user", serviceError("XAdminUserNotFound", 404), "AccessDenied"],
  ["a failed precondition", serviceError("PreconditionFailed", 412), "AlreadyExists"],
  ["concurrent conditional writes", serviceError("ConditionalRequestConflict", 409), "Unavailable"],
  ["throttling", serviceError("SlowDown", 503), "Unavailable"],
  ["too many requests", serviceError("TooMany", 429), "Unavailable"],
  ["an internal server error", serviceError("Whatever", 500), "Unavailable"],
  ["a bad gateway", serviceError("Bad Gateway", 502), "Unavailable"],
  ["a full server", serviceError("XMinioStorageFull", 507), "NoSpace"],
  ["an exceeded quota", serviceError("QuotaExceeded", 403), "NoSpace"],
  ["an unexpected status", serviceError("Teapot", 418), "Unexpected"],
  [
    "missing credentials",
    Object.assign(new Error("Could not load credentials"), { name: "CredentialsProviderError" }),
    "AccessDenied",
  ],
  ["a refused connection", systemError("ECONNREFUSED"), "Unavailable"],
  ["a reset connection", systemError("ECONNRESET"), "Unavailable"],
  ["a closed connection", systemError("EPIPE"), "Unavailable"],
  ["no such host", systemError("ENOTFOUND"), "Unavailable"],
  ["a connection refused at every address", new AggregateError([systemError("ECONNREFUSED")]), "Unavailable"],
  ["a timeout", Object.assign(new Error("idle"), { name: "TimeoutError" }), "Unavailable"],
  ["a self-signed certificate", systemError("DEPTH_ZERO_SELF_SIGNED_CERT"), "Invalid"],
  ["another host's certificate", systemError("ERR_TLS_CERT_ALTNAME_INVALID"), "Invalid"],
  ["TLS to a plaintext port", systemError("EPROTO"), "Invalid"],
  [
    "a network error in the cause",
    Object.assign(new Error("request failed"), { cause: systemError("ECONNRESET") }),
    "Unavailable",
  ],
];

test.each(cases)("classifies %s as %3$s", (_label, error, fault) => {
  const storeError = s3StoreError(error, context);
  expect(storeError).toBeInstanceOf(StoreError);
  expect(storeError).toMatchObject({ fault, cause: error });
  expect((storeError as StoreError).message).toMatch(/^bucket b at http:\/\/s3:9000: reading k failed \(.+\); .+$/);
});

test("the message includes the server's error and a remedy", () => {
  const refusal = serviceError("InvalidAccessKeyId", 403, "The key id does not exist.");
  expect(s3StoreError(refusal, context)).toHaveProperty(
    "message",
    "bucket b at http://s3:9000: reading k failed (InvalidAccessKeyId: The key id does not exist.); check the credentials in the store's Secret, or the role of its ServiceAccount",
  );
  expect(s3StoreError(serviceError("NotFound", 404, "UnknownError"), context)).toHaveProperty(
    "message",
    "bucket b at http://s3:9000: reading k failed (NotFound); correct the key, or use another backup",
  );
});

test("missing credentials are retried in a pod that gets them from an agent", () => {
  vi.stubEnv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1/v1/credentials");
  onTestFinished(() => void vi.unstubAllEnvs());
  const error = Object.assign(new Error("Could not load credentials"), { name: "CredentialsProviderError" });
  expect(s3StoreError(error, context)).toMatchObject({
    fault: "Unavailable",
    message: expect.stringContaining("Pod Identity agent"),
  });
});

test("a programming error is returned unchanged instead of as a store error", () => {
  const bug = new TypeError("undefined is not a function");
  expect(s3StoreError(bug, context)).toBe(bug);
  expect(s3StoreError("text", context)).toBe("text");
});
