import { expect, test } from "vitest";
import { loadRefusal, loadValid } from "../load.ts";

const ROTATION_FLAGS = "--log-outputs stderr,/var/log/etcd.log --enable-log-rotation";

test.each([
  ["", ["stderr"]],
  ["--log-outputs default", ["stderr"]],
  ["--log-outputs stdout,stderr,stdout", ["stdout", "stderr"]],
  ["--log-outputs /var/log/etcd.log,stderr", ["/var/log/etcd.log", "stderr"]],
  ["--log-outputs systemd/journal", ["systemd/journal"]],
  ["--log-outputs systemd/journal --enable-log-rotation", ["systemd/journal"]],
  ["--log-outputs stdout,stderr --enable-log-rotation", ["stdout", "stderr"]],
  ["--log-outputs file:///a%20b,FILE://localhost/c,file:/d,/d", ["/a b", "/c", "/d"]],
  ["--log-outputs /a%20b?c,12:00.log", ["/a%20b?c", "12:00.log"]],
])('resolves the log outputs for "%s"', (line, outputs) => {
  expect(loadValid(line).logOutputs).toEqual(outputs);
});

test("the log format is JSON unless console is requested", () => {
  expect(loadValid("").logFormat).toBe("json");
  expect(loadValid("--log-format=").logFormat).toBe("json");
  expect(loadValid("--log-format console").logFormat).toBe("console");
});

test("log rotation uses lumberjack's settings and defaults", () => {
  const megabyte = 1024 * 1024;
  expect(loadValid("").logRotation).toBeUndefined();
  expect(loadValid(ROTATION_FLAGS).logRotation).toEqual({
    maxBytes: 100 * megabyte,
    maxAgeDays: 0,
    maxBackups: 0,
    isLocalTime: false,
    isCompressed: false,
  });
  const json = '{"maxsize":0,"MaxAge":7,"maxbackups":3,"localtime":true,"compress":true,"other":1}';
  expect(loadValid(`${ROTATION_FLAGS} --log-rotation-config-json ${json}`).logRotation).toEqual({
    maxBytes: 100 * megabyte,
    maxAgeDays: 7,
    maxBackups: 3,
    isLocalTime: true,
    isCompressed: true,
  });
});

const SINGLE_FILE_ERROR = "--log-outputs requires a single file path when --log-rotate-config-json is defined";

test.each([
  ["--log-format xml", "unknown log format: xml, supported values json, console"],
  ["--log-outputs default,/a", 'multi logoutput for "default" is not supported yet'],
  ["--log-outputs systemd/journal,stderr", /^running with systemd\/journal but other/],
  ...["file://var/log/a", "file:a", "file:///a?b", "file:///a#b", "file:///a%", "tcp://a:1"].map((url) => [
    `--log-outputs ${url}`,
    /^invalid URL ".*" in --log-outputs: use a path/,
  ]),
  ["--audit-log-file /a", /^--audit-log-file would stay empty .* --policy-file$/],
  ["--enable-log-rotation", SINGLE_FILE_ERROR],
  ["--log-outputs /a,/b --enable-log-rotation", SINGLE_FILE_ERROR],
  [`${ROTATION_FLAGS} --log-rotation-config-json {`, /^improperly formatted log rotation config: /],
  [`${ROTATION_FLAGS} --log-rotation-config-json []`, "invalid log rotation config: [] is not an object"],
  [`${ROTATION_FLAGS} --log-rotation-config-json {"maxage":"7"}`, 'invalid log rotation config: maxage cannot be "7"'],
])("%s is refused", (line, message) => {
  const refusal = loadRefusal(line);
  expect(refusal.exitCode).toBe(1);
  if (typeof message === "string") expect(refusal.message).toBe(message);
  else expect(refusal.message).toMatch(message);
});
