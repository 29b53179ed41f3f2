// A blob is held from before its commit, so that no eviction can come between.
#include "node/blobs/blob_writers_driver.hpp"

#include "base/crypto/sha256_steps.hpp"
#include "base/io/async_driver.hpp"
#include "cache/io/new_blob_driver.hpp"
#include "http/error.hpp"
#include "node/blobs/payload_driver.hpp"
#include "node/core/core_loop_driver.hpp"

#include <unistd.h>

#include <atomic>
#include <mutex>
#include <utility>

namespace waggle::node {
namespace {

/// For the end of a commit. One that ends after a hang has still made a blob.
std::function<void(bool)> list_then(CoreLoop& core, content::Piece piece, cache::DiskId disk,
                                    std::function<void(bool)> finish) {
  return [&core, piece, disk, finish = std::move(finish)](bool is_stored) {
    const cache::CopyEntry* listed = core.inventory().catalog().find_blob(piece.digest);
    if (is_stored && (listed == nullptr || listed->size != piece.size)) {
      core.inventory().content_found(core.now(), piece.digest, piece.size, core.now(), false, disk);
      core.pump();
    }
    finish(is_stored);
  };
}

}  // namespace

class CacheWriters::Writer final : public content::BlobWriter {
 public:
  Writer(CacheWriters& owner, Observer observer, cache::Hold hold,
         cache::CopyKind kind = cache::CopyKind::ordinary)
      : owner_(owner),
        hold_kind_(hold),
        kind_(kind),
        watcher_(std::make_shared<Watcher>(std::move(observer))) {}
  ~Writer() override {
    *alive_ = false;
    // Deleting a large file takes time.
    written_to_ = {};
    left_.push_back(std::move(place_));
    for (Place& place : left_) {
      if (place.file)
        post_task(owner_.payload_.workers(place.disk), [file = std::move(place.file)] {});
    }
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  void expect(std::uint64_t size) override {
    const Inventory& inventory = owner_.core_.inventory();
    can_fit_ =
        inventory.space_of(std::min(size, limits::blob_bytes_max)) <= inventory.blob_room_bytes();
    expected_size_ = std::min(size, limits::blob_bytes_max);
  }

  void async_write(std::shared_ptr<const Bytes> block, content::Callback<void> done) override {
    if (kind_ != cache::CopyKind::ordinary)
      segment_bytes_.add(owner_.open_segment_bytes_.take(block->size()));
    const Step write = [this, block, hints = std::exchange(hints_, {})](const Done& written) {
      write_block(block, hints, written);
    };
    on_any_disk(write, block->size(), [this, done = std::move(done)](bool is_written) {
      if (!is_written) {
        watcher_->abandon();
        return done(mirror::MirrorError::not_stored);
      }
      written_ = {place_.file->blob->hash().finish(), place_.file->blob->hash().length()};
      descriptor_ = place_.file->blob->file().descriptor();
      written_to_ = {place_.file, place_.disk};
      done({});
    });
  }

  void expect_steps(std::span<const Midstate> hints) override {
    hints_.assign(hints.begin(), hints.end());
  }
  [[nodiscard]] std::span<const Midstate> last_steps() const override {
    return place_.file->blob->last_steps();
  }
  [[nodiscard]] int descriptor() const override { return descriptor_; }
  [[nodiscard]] content::Piece written() const override { return written_; }

  void async_commit(content::Callback<content::Piece> done) override {
    hold_ = owner_.core_.inventory().keep(written_.digest, hold_kind_);
    owner_.core_.inventory().expect_kind(written_.digest, kind_);
    on_any_disk(std::bind_front(&Writer::commit, this), 0,
                [this, done = std::move(done)](bool is_stored) {
                  place_.uncommitted = {};
                  place_.load = {};
                  if (!is_stored && written_.size > 0) return done(mirror::MirrorError::not_stored);
                  done(written_);
                });
  }

 private:
  using Done = std::function<void(bool)>;
  using Step = std::function<void(const Done&)>;

  /// Shows the observer each byte once, also if the blob is written a second time.
  class Watcher {
   public:
    explicit Watcher(Observer observer) : observer_(std::move(observer)) {}

    void show(std::uint64_t offset, ByteView bytes) {
      const std::lock_guard lock(mutex_);
      if (!observer_ || offset != seen_) return;
      observer_(bytes);
      seen_ += bytes.size();
    }
    /// The observer gets no byte afterwards, also not from a write that hangs.
    void abandon() {
      const std::lock_guard lock(mutex_);
      observer_ = nullptr;
    }

   private:
    std::mutex mutex_;
    Observer observer_;
    std::uint64_t seen_ = 0;
  };

  /// Belongs to a worker while a write is running.
  struct OpenFile {
    std::shared_ptr<Watcher> watcher;
    std::shared_ptr<cache::NewBlob> blob{};
    std::uint64_t size = 0;

    bool open(cache::StoreDriver& store) {
      if (blob) return true;
      auto begun = store.begin_new();
      if (begun) blob = *std::move(begun);
      return blob != nullptr;
    }
    bool write(ByteView bytes) {
      watcher->show(std::exchange(size, size + bytes.size()), bytes);
      return blob->write(bytes).has_value();
    }
  };

  /// The blob's file on one disk.
  struct Place {
    std::shared_ptr<OpenFile> file{};  ///< null until the disk is chosen
    cache::DiskId disk = cache::home_disk;
    Tally::Share uncommitted{}, load{};
  };

  [[nodiscard]] Inventory& inventory() const { return owner_.core_.inventory(); }

  void choose_place(std::optional<std::uint64_t> size) {
    const cache::DiskId disk = inventory().choose_disk(size);
    place_ = {std::make_shared<OpenFile>(watcher_), disk, {}, inventory().add_writer(disk)};
  }

  /// Ends also if the disk hangs, and does nothing once the writer is gone.
  [[nodiscard]] Done guarded(Done done) {
    return owner_.payload_.write_waits(place_.disk)
        .guard<bool>(
            [this, alive = alive_, disk = place_.disk, done = std::move(done)](bool is_done) {
              if (!*alive) return;
              const bool is_blameless = !can_fit_ || kind_ != cache::CopyKind::ordinary ||
                                        place_.uncommitted.count() == 0;
              if (!is_done && !is_blameless) inventory().write_failed(disk);
              done(is_done);
            },
            false);
  }

  /// Runs the step. If its disk fails, the blob moves to another one, and the step is repeated.
  /// @param bytes  that the step adds
  void on_any_disk(const Step& step, std::uint64_t bytes, const Done& done) {
    if (!place_.file) choose_place(expected_size_);
    step([this, step, bytes, done](bool is_done) {
      const std::uint64_t size = std::max(expected_size_.value_or(0), written_.size + bytes);
      if (is_done || size == 0 || !inventory().disks().is_suspect(place_.disk) ||
          !inventory().has_other_disk(size) || left_.size() >= inventory().disks().count())
        return done(is_done);
      left_.push_back({place_.file, place_.disk});
      choose_place(expected_size_ ? std::optional(size) : std::nullopt);
      copy_from(0, [this, step, bytes, done](bool is_copied) {
        if (is_copied) return on_any_disk(step, bytes, done);
        done(false);
      });
    });
  }

  /// Copies the rest of what was written to the present place, and checks it against its digest.
  void copy_from(std::uint64_t offset, const Done& done) {
    if (offset == written_.size)
      return done(offset == 0 || place_.file->blob->hash().finish() == written_.digest);
    const auto read = [file = written_to_.file, offset,
                       size = std::min<std::uint64_t>(written_.size - offset, limits::MiB)] {
      auto block = std::make_shared<Bytes>(size);
      const auto count =
          ::pread(file->blob->file().descriptor(), block->data(), size, static_cast<off_t>(offset));
      return std::cmp_equal(count, size) ? block : nullptr;
    };
    const auto write = [this, alive = alive_, offset, done](const std::shared_ptr<Bytes>& block) {
      if (!*alive) return;
      if (!block) return done(false);
      write_block(block, {}, [this, next = offset + block->size(), done](bool is_written) {
        if (!is_written) return done(false);
        copy_from(next, done);
      });
    };
    owner_.payload_.read_disk<std::shared_ptr<Bytes>>(read, write, nullptr, written_to_.disk);
  }

  void write_block(std::shared_ptr<const Bytes> block, std::vector<Midstate> hints,
                   const Done& done) {
    const cache::DiskId disk = place_.disk;
    place_.uncommitted.add(inventory().add_uncommitted(block->size(), disk));
    CoreLoop& core = owner_.core_;
    const std::uint64_t evictions = inventory().eviction_count();
    const bool has_room =
        can_fit_ && inventory().make_room_to_write(
                        core.now(), 0, kind_,
                        owner_.open_segment_bytes_.count() - segment_bytes_.count(), disk);
    core.pump();
    auto report = [executor = owner_.executor_, finish = guarded(done)](bool is_written) {
      post_task(executor, [finish, is_written] { finish(is_written); });
    };
    if (!has_room) return report(false);
    auto job = [&payload = owner_.payload_, &store = owner_.payload_.disks().at(disk),
                write = std::make_shared<BlockWrite>(place_.file, std::move(block),
                                                     std::move(hints), std::move(report))] {
      write->run(store, payload);
    };
    // On a full disk, the evicted files must be gone first.
    const bool has_evicted = inventory().eviction_count() != evictions;
    post_task(has_evicted ? owner_.payload_.ordered_workers(disk) : owner_.payload_.workers(disk),
              std::move(job));
  }

  void commit(const Done& done) {
    const cache::DiskId disk = place_.disk;
    if (!inventory().disks().takes_blobs(disk))
      return post_task(owner_.executor_, [finish = guarded(done)] { finish(false); });
    owner_.payload_.commit_new(place_.file->blob,
                               list_then(owner_.core_, written_, disk, guarded(done)));
  }

  /// A large block is hashed on a second thread while it is written. With hints, each MiB of it has
  /// a thread.
  class BlockWrite : public std::enable_shared_from_this<BlockWrite> {
   public:
    BlockWrite(std::shared_ptr<OpenFile> file, std::shared_ptr<const Bytes> block,
               std::vector<Midstate> hints, std::function<void(bool)> report)
        : file_(std::move(file)),
          block_(std::move(block)),
          hints_(std::move(hints)),
          report_(std::move(report)) {}

    void run(cache::StoreDriver& store, PayloadDriver& payload) {
      if (!file_->open(store)) return report_(false);
      const auto self = shared_from_this();
      if (hints_.size() > steps_per_piece && hints_.size() * sha256_step_bytes == block_->size() &&
          file_->blob->hash().length() % sha256_step_bytes == 0) {
        const std::size_t count = (hints_.size() + steps_per_piece - 1) / steps_per_piece;
        open_pieces_ = count;
        for (std::size_t i = 0; i < count; ++i)
          post_task(payload.calculators(), [self, i] { self->check_hints(i * steps_per_piece); });
      } else if (block_->size() >= limits::MiB) {
        post_task(payload.calculators(), [self] { self->hash(); });
      } else {
        hash();
      }
      is_written_ = file_->write(*block_);
      if (!is_written_ || !file_->blob->needs_write_back()) return end_half();
      post_task(payload.committers(store.disk()), [self] {
        self->is_written_ = self->file_->blob->write_back().has_value();
        self->end_half();
      });
    }

   private:
    static constexpr std::size_t steps_per_piece = limits::MiB / sha256_step_bytes;

    void check_hints(std::size_t first) {
      const Sha256& before = file_->blob->hash();
      const std::size_t offset = first * sha256_step_bytes;
      const auto hints =
          std::span(hints_).subspan(first, std::min(steps_per_piece, hints_.size() - first));
      Sha256 state(first == 0 ? before.midstate() : hints_[first - 1], before.length() + offset);
      const ByteView bytes = ByteView(*block_).subspan(offset, hints.size() * sha256_step_bytes);
      if (!std::ranges::equal(sha256_in_steps(state, bytes, hints), hints)) has_wrong_hint_ = true;
      if (--open_pieces_ > 0) return;
      if (has_wrong_hint_) return hash();
      file_->blob->add_steps(hints_);
      end_half();
    }
    void hash() {
      file_->blob->add_to_hash(*block_, hints_);
      end_half();
    }
    void end_half() {
      if (--open_halves_ == 0) report_(is_written_);
    }

    std::shared_ptr<OpenFile> file_;
    std::shared_ptr<const Bytes> block_;
    std::vector<Midstate> hints_;
    std::function<void(bool)> report_;
    bool is_written_ = false;
    std::atomic<int> open_halves_ = 2;
    std::atomic<std::size_t> open_pieces_ = 0;
    std::atomic<bool> has_wrong_hint_ = false;
  };

  CacheWriters& owner_;
  cache::Hold hold_kind_;
  cache::CopyKind kind_;
  std::shared_ptr<Watcher> watcher_;
  Place place_;
  Place written_to_;         ///< has `written_`
  std::vector<Place> left_;  ///< stay open for descriptor()
  content::Piece written_{sha256_of({}), 0};
  std::vector<Midstate> hints_;
  int descriptor_ = -1;
  std::optional<std::uint64_t> expected_size_;
  Tally::Share segment_bytes_;
  Inventory::Hold hold_;
  bool can_fit_ = true;  ///< if not, it fails before it evicts anything
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

CacheWriters::CacheWriters(boost::asio::any_io_executor executor, CoreLoop& core,
                           PayloadDriver& payload)
    : executor_(std::move(executor)), core_(core), payload_(payload) {}

std::unique_ptr<content::BlobWriter> CacheWriters::create(Observer observer) {
  return std::make_unique<Writer>(*this, std::move(observer), cache::Hold::writer);
}

void CacheWriters::store_copy(const Digest& digest, std::shared_ptr<const Bytes> bytes,
                              std::function<void()> done) {
  const content::Piece piece{digest, bytes->size()};
  Inventory& inventory = core_.inventory();
  const cache::DiskId disk = inventory.choose_disk(piece.size);
  const bool has_room =
      inventory.make_room_to_write(core_.now(), piece.size, cache::CopyKind::ordinary,
                                   open_segment_bytes_.count(), disk) ||
      inventory.may_overdraw(digest);
  core_.pump();
  if (!has_room || !inventory.disks().takes_blobs(disk))
    return post_task(executor_, std::move(done));
  const auto taken = std::make_shared<std::pair<Tally::Share, Inventory::Hold>>(
      inventory.add_uncommitted(piece.size, disk), inventory.keep(digest));
  inventory.expect_kind(digest, cache::CopyKind::ordinary);
  auto finish = payload_.write_waits(disk).guard<bool>(
      [this, taken, disk, done = std::move(done)](bool is_stored) {
        *taken = {};  // now, because a worker that hangs keeps this callback
        if (!is_stored) core_.inventory().write_failed(disk);  // the next attempt takes another
        done();
      },
      false);
  payload_.store_copy(digest, std::move(bytes), list_then(core_, piece, disk, std::move(finish)),
                      disk);
}

bool CacheWriters::has_other_disk(std::uint64_t size) const {
  return core_.inventory().has_other_disk(size);
}

std::unique_ptr<content::BlobWriter> CacheWriters::create_of_kind(cache::CopyKind kind) {
  return std::make_unique<Writer>(*this, Observer(), cache::Hold::writer, kind);
}

std::unique_ptr<content::BlobWriter> CacheWriters::create_piece(Observer observer) {
  return std::make_unique<Writer>(*this, std::move(observer), cache::Hold::replica);
}

}  // namespace waggle::node
