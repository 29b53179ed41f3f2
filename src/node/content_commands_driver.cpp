// One small function for each command.
#include "node/content_commands_driver.hpp"

#include "node/blobs/content_driver.hpp"
#include "node/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace waggle::node {

void ContentCommands::execute(const RemoveBlob& remove) { payload_.remove_blob(remove.digest); }

void ContentCommands::execute(const RemovePartial& remove) {
  payload_.remove_partial(remove.digest, remove.origin);
}

void ContentCommands::execute(const transfer::CreateBlob& create) {
  payload_.create_blob(create, [this, swarm = create.swarm](auto held) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.blob_opened(at, swarm, std::move(held));
    });
    fetches_.blob_opened(swarm);
  });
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
  payload_.commit_blob(commit, [this, swarm = commit.swarm](bool ok) {
    core_.input([&](TimePoint at, transfer::Exchange& exchange) {
      exchange.blob_committed(at, swarm, ok);
    });
  });
}

void ContentCommands::execute(const transfer::CloseBlob& close) {
  payload_.close_blob(close);
  content_.swarm_closed(close.swarm, close.discard);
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

void ContentCommands::execute(const transfer::CancelFetch& cancel) {
  fetches_.cancel(cancel.fetch);
}

void ContentCommands::execute(const transfer::HostPaused& paused) {
  upstream_.pause(paused.origin, paused.credential, paused.remaining);
}

void ContentCommands::execute(const transfer::SwarmSize& size) {
  content_.swarm_size(size.swarm, size.size);
}

void ContentCommands::execute(const transfer::HeadReady& head) {
  if (auto bytes = payload_.head_of(head)) content_.head_ready(head.swarm, *std::move(bytes));
}

void ContentCommands::execute(const transfer::ChunkReady& ready) {
  content_.chunk_ready(ready.swarm, ready.chunk, ready.source);
}

void ContentCommands::execute(const transfer::SwarmProven& proven) {
  content_.swarm_proven(proven.swarm);
}

void ContentCommands::execute(const transfer::SwarmCommitted& committed) {
  logger(LogModule::transfer).debug("{} is complete", committed.digest.to_string());
}

void ContentCommands::execute(const transfer::SwarmFailed& failed) {
  if (const auto more = log_limiter_.admit(core_.now(), LogSite::failed_download)) {
    const std::string refused = fetches_.failure(failed.swarm).refused;
    logger(LogModule::transfer)
        .warn("download {} failed: {}{}", to_value(failed.swarm),
              refused.empty() ? to_text(failed.error) : refused + " is a refused host",
              suppressed_note(*more));
  }
  content_.swarm_failed(failed.swarm, failed.error);
}

void ContentCommands::execute(const transfer::SwarmTainted& tainted) {
  if (const auto more = log_limiter_.admit(core_.now(), LogSite::tainted_digest)) {
    logger(LogModule::transfer)
        .warn(
            "{} is tainted: its bytes were wrong after some may have been given out; for 24 h "
            "nothing "
            "of it is given out before proof. `waggle doctor` names what containerd may keep of "
            "it{}",
            tainted.digest.to_string(), suppressed_note(*more));
  }
  content_.swarm_tainted(tainted.swarm, tainted.digest);
}

}  // namespace waggle::node
