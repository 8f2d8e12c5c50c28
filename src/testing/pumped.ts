/** Calls and events of a test runtime. Virtual time passes while one of them is awaited. */
import type { EventSource } from "../api/events.ts";
import type { WorkflowService } from "../api/service.ts";
import type { TestPump } from "./test-pump.ts";

/** The service of the node that lives now. Time moves while one of its calls is awaited. */
export function pumpedService(current: () => WorkflowService, pump: TestPump): WorkflowService {
  const during = <T>(call: (service: WorkflowService) => Promise<T>): Promise<T> =>
    // An error that a dead node throws at once becomes a rejection, too.
    pump.during(Promise.resolve().then(() => call(current())));
  return {
    start: (request, bounds) => during((service) => service.start(request, bounds)),
    ending: (target, bounds) => during((service) => service.ending(target, bounds)),
    fork: (target, request, bounds) => during((service) => service.fork(target, request, bounds)),
    signal: (target, request, bounds) =>
      during((service) => service.signal(target, request, bounds)),
    cancel: (target, reason, bounds) => during((service) => service.cancel(target, reason, bounds)),
    terminate: (target, reason, bounds) =>
      during((service) => service.terminate(target, reason, bounds)),
    pause: (target, reason, bounds) => during((service) => service.pause(target, reason, bounds)),
    resume: (target, bounds) => during((service) => service.resume(target, bounds)),
    startUpdate: (target, request, bounds) =>
      during((service) => service.startUpdate(target, request, bounds)),
    updateOutcome: (workflowId, update, bounds) =>
      during((service) => service.updateOutcome(workflowId, update, bounds)),
    settlePromise: (promiseId, outcome, bounds) =>
      during((service) => service.settlePromise(promiseId, outcome, bounds)),
    query: (target, request, bounds) => during((service) => service.query(target, request, bounds)),
    describe: (target, bounds) => during((service) => service.describe(target, bounds)),
    retry: (target, bounds) => during((service) => service.retry(target, bounds)),
    events: (target, request, bounds) =>
      during((service) => service.events(target, request, bounds)),
    stream: (target, request, bounds) =>
      during((service) => service.stream(target, request, bounds)),
    list: (request, bounds) => during((service) => service.list(request, bounds)),
    count: (request, bounds) => during((service) => service.count(request, bounds)),
    countNeedsLook: (bounds) => during((service) => service.countNeedsLook(bounds)),
    setQueue: (change, bounds) => during((service) => service.setQueue(change, bounds)),
    describeQueue: (name, bounds) => during((service) => service.describeQueue(name, bounds)),
    now: () => current().now(),
    workflowOf: (target) => current().workflowOf(target),
  };
}

/** Returns the same events. Time moves while `once` is awaited. */
export function pumpedEvents<E>(events: EventSource<E>, pump: TestPump): EventSource<E> {
  return {
    on: (event, listener) => events.on(event, listener),
    once: (event, options) => pump.during(events.once(event, options)),
  };
}
