// A job's attempt at a file is one read of the node.
#include "sim/node_jobs.hpp"

#include "sim/node.hpp"
#include "sim/simulator.hpp"

namespace waggle::sim {

void NodeJobs::start(const JobOrder& order) {
  const node::JobId id = table_.add(node_.now(), {}, "").value();
  auto core =
      std::make_unique<node::JobCore>(node_.core().inventory(), table_, id, order.keeps_blobs);
  for (const Blob& file : order.files) core->add(file.size, file.digest);
  core->start(node_.now(), order.files_at_once, nullptr);
  jobs_[id] = {order, std::move(core), {}};
  if (order.patience)
    node_.simulator().at_node(node_.index(), *order.patience, [this, id](Node&) { stop(id); });
  advance(id);
}

void NodeJobs::advance(node::JobId id) {
  if (!jobs_.contains(id)) return;
  Job& job = jobs_.at(id);
  while (const auto index = job.core->poll_file(node_.now())) {
    const Blob& file = job.order.files[*index];
    job.core->hold_for(*index, file.digest);
    const ReaderId reader =
        node_.pull(file, node_.simulator().origin_name(),
                   {.kind = job.order.is_prefetch ? ReadKind::prefetch : ReadKind::ordinary},
                   [this, id](const Pull& pull) { read_over(id, pull); });
    job.reads[reader] = *index;
  }
  if (job.core->is_idle()) {
    job.core->end_round();
    job.core->end(node_.now());
    jobs_.erase(id);
  } else if (const auto due = job.core->poll_timeout()) {
    node_.simulator().at_node(node_.index(), *due - node_.now(),
                              [this, id](Node&) { advance(id); });
  }
}

void NodeJobs::read_over(node::JobId id, const Pull& pull) {
  Job& job = jobs_.at(id);
  const node::JobOutcome outcome =
      pull.finished ? node::JobOutcome()
                    : node::Trouble("the read has failed", node::Trouble::Retry::later);
  job.core->end_attempt(node_.now(), job.reads.extract(pull.reader).mapped(), outcome);
  if (job.core->has_failed()) {
    node_.close_unread(pull.blob.digest);
    for (const auto& [reader, index] : job.reads) node_.hang_up(reader);
  }
  advance(id);
}

void NodeJobs::stop(node::JobId id) {
  if (!jobs_.contains(id)) return;
  Job& job = jobs_.at(id);
  job.core->stop(node_.now(), "stopped by its caller");
  for (const auto& [reader, index] : job.reads) node_.hang_up(reader);
  advance(id);
}

}  // namespace waggle::sim
