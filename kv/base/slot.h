/* Slots: which of KV_SLOTS slots a key belongs to. kv/kv.h describes kv_slot(). */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* CRC-16/XMODEM: polynomial 0x1021, start 0, most significant bit first, nothing inverted. */
uint16_t slot_crc16(const uint8_t *bytes, size_t size);
