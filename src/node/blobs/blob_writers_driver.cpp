// A blob is held from before its commit, so that no eviction can come between.
#include "node/blobs/blob_writers_driver.hpp"

#include "base/io/async_driver.hpp"
#include "cache/io/new_blob_driver.hpp"
#include "http/error.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/core_loop_driver.hpp"

#include <utility>

namespace waggle::node {

class CacheWriters::Writer final : public content::BlobWriter {
 public:
  Writer(CacheWriters& owner, Observer observer, cache::Hold hold,
         cache::CopyKind kind = cache::CopyKind::ordinary)
      : owner_(owner), hold_(hold), kind_(kind) {
    file_->observer = std::move(observer);
  }
  ~Writer() override {
    *alive_ = false;
    owner_.open_segment_bytes_ -= segment_bytes_;
    owner_.uncommitted_bytes_ -= uncommitted_bytes_;
    if (is_held_) owner_.core_.inventory().release_hold(owner_.core_.now(), written_.digest, hold_);
    // Deleting a large file takes time.
    post_task(owner_.payload_.workers(), [file = std::move(file_)] {});
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  void async_write(std::shared_ptr<const Bytes> block, content::Callback<void> done) override {
    uncommitted_bytes_ += block->size();
    owner_.uncommitted_bytes_ += block->size();
    if (kind_ != cache::CopyKind::ordinary) {
      segment_bytes_ += block->size();
      owner_.open_segment_bytes_ += block->size();
    }
    CoreLoop& core = owner_.core_;
    const bool has_room = core.inventory().make_room(core.now(), owner_.uncommitted_bytes_, kind_,
                                                     owner_.open_segment_bytes_ - segment_bytes_);
    core.pump();
    auto report = [this, alive = alive_, executor = owner_.executor_,
                   done = std::move(done)](bool is_written) {
      post_task(executor, [this, alive, is_written, done] {
        if (!*alive) return;
        if (!is_written) return done(mirror::MirrorError::not_stored);
        written_ = {file_->blob->hash().finish(), file_->blob->hash().length()};
        descriptor_ = file_->blob->file().descriptor();
        done({});
      });
    };
    auto job = [committers = owner_.payload_.committers(), &store = owner_.store_, file = file_,
                has_room, block = std::move(block), report = std::move(report)] {
      const bool is_written = has_room && file->append(store, *block);
      if (!is_written || !file->blob->needs_write_back()) return report(is_written);
      post_task(committers, [file, report] { report(file->blob->write_back().has_value()); });
    };
    post_task(owner_.payload_.workers(), std::move(job));
  }

  [[nodiscard]] int descriptor() const override { return descriptor_; }
  [[nodiscard]] content::Piece written() const override { return written_; }

  void async_commit(content::Callback<content::Piece> done) override {
    owner_.core_.inventory().hold(written_.digest, hold_);
    owner_.core_.inventory().expect_kind(written_.digest, kind_);
    is_held_ = true;
    auto committed = [this, &core = owner_.core_, alive = alive_, piece = written_,
                      done = std::move(done)](bool is_stored) {
      const cache::CopyEntry* listed = core.inventory().catalog().find_blob(piece.digest);
      if (is_stored && (listed == nullptr || listed->size != piece.size)) {
        core.inventory().content_found(core.now(), piece.digest, piece.size, core.now());
        core.pump();
      }
      if (!*alive) return;
      owner_.uncommitted_bytes_ -= std::exchange(uncommitted_bytes_, 0);
      if (!is_stored && piece.size > 0) return done(mirror::MirrorError::not_stored);
      done(piece);
    };
    owner_.payload_.commit_new(file_->blob, std::move(committed));
  }

 private:
  /// Belongs to a worker while a write is running.
  struct OpenFile {
    std::shared_ptr<cache::NewBlob> blob;
    Observer observer;

    bool append(cache::StoreDriver& store, ByteView bytes) {
      if (!blob) {
        auto begun = store.begin_new();
        if (!begun) return false;
        blob = *std::move(begun);
      }
      if (observer) observer(bytes);
      return blob->append(bytes).has_value();
    }
  };

  CacheWriters& owner_;
  cache::Hold hold_;
  cache::CopyKind kind_;
  std::shared_ptr<OpenFile> file_ = std::make_shared<OpenFile>();
  content::Piece written_{sha256_of({}), 0};
  int descriptor_ = -1;
  std::uint64_t uncommitted_bytes_ = 0;
  std::uint64_t segment_bytes_ = 0;
  bool is_held_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

CacheWriters::CacheWriters(boost::asio::any_io_executor executor, CoreLoop& core,
                           PayloadDriver& payload, cache::StoreDriver& store)
    : executor_(std::move(executor)), core_(core), payload_(payload), store_(store) {}

std::unique_ptr<content::BlobWriter> CacheWriters::create(Observer observer) {
  return std::make_unique<Writer>(*this, std::move(observer), cache::Hold::writer);
}

std::unique_ptr<content::BlobWriter> CacheWriters::create_of_kind(cache::CopyKind kind) {
  return std::make_unique<Writer>(*this, Observer(), cache::Hold::writer, kind);
}

std::unique_ptr<content::BlobWriter> CacheWriters::create_piece(Observer observer) {
  return std::make_unique<Writer>(*this, std::move(observer), cache::Hold::replica);
}

}  // namespace waggle::node
