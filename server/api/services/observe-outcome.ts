/** Receives a handler's result or its error. If it returns a promise, the outcome is passed on only after that. */
type OutcomeObserver = (isSuccess: boolean, resultOrError: unknown) => Promise<void> | void;

/** Runs a handler and reports its outcome. It adds no promise if the handler and the observer are synchronous. */
export function observeOutcome<T>(handle: () => T | Promise<T>, observe: OutcomeObserver): T | Promise<T> {
  let result: T | Promise<T>;
  try {
    result = handle();
  } catch (error) {
    return fail(error, observe);
  }
  if (!(result instanceof Promise)) return succeed(result, observe);
  return result.then(
    (value) => succeed(value, observe),
    (error: unknown) => fail(error, observe),
  );
}

function succeed<T>(result: T, observe: OutcomeObserver): T | Promise<T> {
  const observing = observe(true, result);
  return observing ? observing.then(() => result) : result;
}

function fail(error: unknown, observe: OutcomeObserver): Promise<never> {
  const observing = observe(false, error);
  if (!observing) throw error;
  return observing.then(() => {
    throw error;
  });
}
