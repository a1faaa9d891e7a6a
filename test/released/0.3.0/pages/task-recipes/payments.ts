// payments.ts
export const refunds: string[] = [];
export const refund = (order: string, _idempotencyKey: string) => refunds.push(order);
