// One small function for each command.
#include "node/content_commands_driver.hpp"

#include "node/activity/downloads.hpp"
#include "node/content_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace waggle::node {
namespace {

const char* swarm_failure_cause(transfer::SwarmError error) {
  switch (error) {
    case transfer::SwarmError::not_found:
      return "no node holds it and upstream does not have it";
    case transfer::SwarmError::unauthorized:
      return "no node holds it and this node cannot fetch it";
    case transfer::SwarmError::unreachable:
      return "no node holds it and upstream does not deliver it";
    case transfer::SwarmError::bad_upstream:
      return "the bytes from upstream do not match the digest";
    case transfer::SwarmError::too_large:
      return "it is larger than the limit for blobs";
    case transfer::SwarmError::unsupported:
      return "upstream sends no length, or the digest is not sha256";
    case transfer::SwarmError::store_failed:
      return "the cache has no room for it, or its disk fails; run `waggle doctor`";
  }
  return "unknown cause";
}

}  // namespace

void ContentCommands::execute(const RemoveBlob& remove) {
  using Files = RemoveBlob::Files;
  if (remove.files == Files::blob || remove.files == Files::blob_and_sidecar) {
    payload_.remove_blob(remove.digest, remove.files == Files::blob);
  } else {
    payload_.remove_damaged(remove.digest, remove.files == Files::replaced_damaged);
  }
}

void ContentCommands::execute(const RemovePartial& remove) {
  payload_.remove_partial(remove.digest, remove.origin, remove.disk);
}

void ContentCommands::execute(const transfer::CreateBlob& create) {
  payload_.create_blob(
      create,
      [this, swarm = create.swarm](auto held) {
        core_.input([&](TimePoint at, transfer::Exchange& exchange) {
          exchange.blob_opened(at, swarm, std::move(held));
        });
        fetches_.blob_opened(swarm);
      },
      core_.inventory().disk_of(create.swarm).value_or(cache::home_disk));
}

void ContentCommands::execute(const transfer::VerifyChunk& verify) {
  payload_.verify_chunk(verify, [this, swarm = verify.swarm, chunk = verify.chunk,
                                 source = verify.source](auto verdict, const auto& blocks) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.chunk_verified(at, swarm, chunk, source, verdict, blocks);
    });
  });
}

void ContentCommands::execute(const transfer::DropBuffer& drop) { payload_.drop_buffer(drop); }

void ContentCommands::execute(const transfer::HashLink& hash) {
  payload_.hash_links(hash, [this, swarm = hash.swarm, first = hash.chunk](const auto& links) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      std::uint32_t chunk = to_value(first);
      for (const transfer::LinkHash& link : links)
        exchange.link_hashed(at, swarm, ChunkIndex{chunk++}, link.end, link.digest);
    });
  });
}

void ContentCommands::execute(const transfer::CommitBlob& commit) {
  const auto done = [this, swarm = commit.swarm](bool ok) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.blob_committed(at, swarm, ok);
    });
  };
  if (commit.digest && !content_.swarm_named(commit.swarm, *commit.digest)) return done(false);
  payload_.commit_blob(commit, done);
}

void ContentCommands::execute(const transfer::CloseBlob& close) {
  content_.swarm_closed(close.swarm, close.discard);  // first, because it examines the file
  payload_.close_blob(close);
  // After a discard the swarm starts over and still needs its upstream locations.
  if (!close.discard) fetches_.swarm_closed(close.swarm);
}

void ContentCommands::execute(const transfer::LoadMidstates& load) {
  payload_.load_midstates(load.digest, [this, digest = load.digest](auto list) {
    // A blob without a midstate list is probably damaged; a failed check withdraws it.
    if (!list) local_.check_chunk(digest, ChunkIndex{0}, [](bool) {});
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.midstates_loaded(at, digest, std::move(list));
    });
  });
}

void ContentCommands::execute(const transfer::StartFetch& start) { fetches_.start(start); }

void ContentCommands::execute(const transfer::CancelFetch& cancel) { fetches_.cancel(cancel); }

void ContentCommands::execute(const transfer::HostPaused& paused) {
  upstream_.pause(paused.origin, paused.credential, paused.remaining);
}

void ContentCommands::execute(const transfer::SwarmSize& size) {
  downloads_.set_size(size.swarm, size.size);
  content_.swarm_size(size.swarm, size.size);
}

void ContentCommands::execute(const transfer::HeadReady& head) {
  if (auto bytes = payload_.head_of(head)) content_.head_ready(head.swarm, *std::move(bytes));
}

void ContentCommands::execute(const transfer::ChunkReady& ready) {
  downloads_.add_chunk(ready.swarm, ready.chunk, source_of(ready.source));
  content_.chunk_ready(ready.swarm, ready.chunk, ready.source);
}

void ContentCommands::execute(const transfer::SwarmProven& proven) {
  content_.swarm_proven(proven.swarm);
  downloads_.completed(proven.swarm);
}

void ContentCommands::execute(const transfer::SwarmCommitted& committed) {
  content_.swarm_committed(committed.swarm);
  logger(LogModule::transfer).debug("blob {} is stored in the cache", committed.digest.to_string());
}

void ContentCommands::execute(const transfer::SwarmFailed& failed) {
  const bool is_store = failed.error == transfer::SwarmError::store_failed;
  const char* cause = swarm_failure_cause(failed.error);
  const auto outcome = is_store ? Download::Outcome::not_stored : Download::Outcome::failed;
  if (!downloads_.failed(failed.swarm, outcome, cause) && is_store) {
    if (const auto more = log_limiter_.admit(core_.now(), LogSite::failed_download)) {
      logger(LogModule::cache)
          .warn("cannot keep a downloaded blob: {}{}", cause, suppressed_note(*more));
    }
  }
  content_.swarm_failed(failed.swarm, failed.error);
}

void ContentCommands::execute(const transfer::SwarmTainted& tainted) {
  if (const auto more = log_limiter_.admit(core_.now(), LogSite::tainted_digest)) {
    logger(LogModule::transfer)
        .warn(
            "blob {} failed its digest check, and clients may have received wrong bytes; for 24 h "
            "it is served only after verification. Run `waggle doctor` to find partial copies in "
            "containerd{}",
            tainted.digest.to_string(), suppressed_note(*more));
  }
  content_.swarm_tainted(tainted);
}

}  // namespace waggle::node
