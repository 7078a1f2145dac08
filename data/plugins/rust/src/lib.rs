//! Fails an attempt whose response is HTTP 200 with the body `{"ok": false, "error": "..."}`.
//!
//! cargo build --release --target wasm32-unknown-unknown

use serde_json::{json, Value};
use std::cell::RefCell;

thread_local! {
    static GIVEN: RefCell<Vec<u8>> = RefCell::default();
    static ANSWER: RefCell<Vec<u8>> = RefCell::default();
}

/// Allocates the input buffer, which is valid until the next call.
#[unsafe(no_mangle)]
pub extern "C" fn alloc(size: usize) -> *mut u8 {
    GIVEN.with_borrow_mut(|room| {
        room.resize(size, 0);
        room.as_mut_ptr()
    })
}

/// Returns the result's address and length, packed into one integer.
#[unsafe(no_mangle)]
pub extern "C" fn answer(_at: *const u8, size: usize) -> u64 {
    let said = GIVEN.with_borrow(|room| judge(&room[..size]));
    let Some(said) = said else { return 0 };
    ANSWER.with_borrow_mut(|kept| {
        *kept = said.to_string().into_bytes();
        (kept.as_ptr() as u64) << 32 | kept.len() as u64
    })
}

fn judge(given: &[u8]) -> Option<Value> {
    let given: Value = serde_json::from_slice(given).ok()?;
    let body: Value = serde_json::from_str(given["answer"]["body"].as_str()?).ok()?;
    if body["ok"] != false {
        return None;
    }
    let reason = body["error"].as_str().unwrap_or("it says that it is not ok");
    Some(json!({"answer": {"error": reason}, "count": {"not_ok": 1}}))
}
