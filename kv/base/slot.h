/* Slots: which of KV_SLOTS slots a key belongs to. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kv/base/limits.h"

/* The CRC16 of the key, or of the part between its first '{' and the next '}' if that is not empty,
 * as in Redis Cluster. */
uint32_t kv_slot(const uint8_t *key, size_t key_size);

/* CRC-16/XMODEM: polynomial 0x1021, start 0, most significant bit first, nothing inverted. */
uint16_t slot_crc16(const uint8_t *bytes, size_t size);
