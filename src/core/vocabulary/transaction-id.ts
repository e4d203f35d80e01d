/** Identifies one transaction of transaction version 2, in which every transaction has its own producer epoch. */
export interface TransactionId {
  readonly producerId: bigint
  readonly producerEpoch: number
}

export const isAmong = (
  transactions: readonly TransactionId[],
  { producerId, producerEpoch }: TransactionId,
): boolean => transactions.some(each => each.producerId === producerId && each.producerEpoch === producerEpoch)
