import { cookies } from "next/headers";

/** Stands in for your login: it believes the cookie `customer`. Replace it before you deploy. */
export async function currentCustomer(): Promise<string> {
  return encodeURIComponent((await cookies()).get("customer")?.value ?? "guest");
}
