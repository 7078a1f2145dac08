// Requires every job to have a description.
//
// npx asc described.ts --optimize --runtime minimal --outFile described.wasm

const refusal = String.UTF8.encode(
  '{"problems":[{"field":"description","reason":"is missing","hint":"say what the job is for"}]}',
);
let room = new ArrayBuffer(0);

// Allocates the input buffer, which is valid until the next call.
export function alloc(size: i32): usize {
  room = new ArrayBuffer(size);
  return changetype<usize>(room);
}

// Returns the result's address and length, packed into one integer.
export function validate(at: usize, size: i32): u64 {
  const given = String.UTF8.decodeUnsafe(at, size);
  if (!given.includes('"description":""')) return 0;
  return ((changetype<usize>(refusal) as u64) << 32) | refusal.byteLength;
}
