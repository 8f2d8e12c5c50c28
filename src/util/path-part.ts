/** Path segments of the HTTP API, for both programs and browsers. */

/**
 * Encodes any string as one path segment. A string that starts with `.` or `~` becomes `~` and base64url, because `.` and `..` change the
 * path even when percent-encoded.
 */
export function pathPart(text: string): string {
  if (!/^[.~]/.test(text)) return encodeURIComponent(text);
  const binary = String.fromCharCode(...new TextEncoder().encode(text));
  return `~${btoa(binary).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "")}`;
}
