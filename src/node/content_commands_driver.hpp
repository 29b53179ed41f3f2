// Executes the core's commands that concern blob data, and passes the core's download events on to
// the readers. Results return to the core as inputs.
#pragma once

#include "node/core/distributor.hpp"
#include "node/system/log_limiter.hpp"

namespace waggle::mirror {
class UpstreamDriver;
}

namespace waggle::node {

class ContentDriver;
class CoreLoop;
class Downloads;
class FetchDriver;
class LocalBlobs;
class PayloadDriver;

class ContentCommands {
 public:
  /// All arguments must outlive the object.
  ContentCommands(CoreLoop& core, PayloadDriver& payload, LocalBlobs& local,
                  mirror::UpstreamDriver& upstream, FetchDriver& fetches, ContentDriver& content,
                  Downloads& downloads)
      : core_(core),
        payload_(payload),
        local_(local),
        upstream_(upstream),
        fetches_(fetches),
        content_(content),
        downloads_(downloads) {}

  // Files and buffers.
  void execute(const RemoveBlob& remove);
  void execute(const RemovePartial& remove);
  void execute(const transfer::CreateBlob& create);
  void execute(const transfer::VerifyChunk& verify);
  void execute(const transfer::DropBuffer& drop);
  void execute(const transfer::HashLink& hash);
  void execute(const transfer::CommitBlob& commit);
  void execute(const transfer::CloseBlob& close);
  void execute(const transfer::LoadMidstates& load);
  // Upstream.
  void execute(const transfer::StartFetch& start);
  void execute(const transfer::CancelFetch& cancel);
  void execute(const transfer::HostPaused& paused);
  // Events for readers.
  void execute(const transfer::SwarmSize& size);
  void execute(const transfer::HeadReady& head);
  void execute(const transfer::ChunkReady& ready);
  void execute(const transfer::SwarmProven& proven);
  void execute(const transfer::SwarmCommitted& committed);
  void execute(const transfer::SwarmFailed& failed);
  void execute(const transfer::SwarmTainted& tainted);

 private:
  CoreLoop& core_;
  PayloadDriver& payload_;
  LocalBlobs& local_;
  mirror::UpstreamDriver& upstream_;
  FetchDriver& fetches_;
  ContentDriver& content_;
  Downloads& downloads_;
  LogLimiter log_limiter_;
};

}  // namespace waggle::node
