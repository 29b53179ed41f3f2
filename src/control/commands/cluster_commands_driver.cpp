// This node's part of its own operator's command takes no messages.
#include "control/commands/cluster_commands_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "config/config.hpp"
#include "control/commands/node_selector.hpp"
#include "control/engine/user_rules.hpp"
#include "control/jobs/command_subject.hpp"
#include "control/jobs/content_jobs_driver.hpp"
#include "node/core/core_loop_driver.hpp"
#include "node/system/log_driver.hpp"
#include "node/system/log_limiter.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace waggle::node {

namespace asio = boost::asio;

namespace {

constexpr std::uint8_t publications_version = 5;  ///< of the gossip protocol
constexpr const char* too_many_commands =
    "too many commands are running on this node; try again when some have ended";

std::string selector_warning(CoreLoop& core, const std::string& nodes) {
  std::string problem;
  const auto selector = NodeSelector::parse(nodes, problem);
  if (!selector) return {};
  std::vector<std::string> names;
  for (const gossip::Member& member : core.distributor().gossip().members()) {
    if (gossip::is_live(member.state)) names.push_back(member.name);
  }
  return selector->warning(names);
}

}  // namespace

ops::NodeProgress missing_node(const std::string& name) {
  return {name, "", {ops::CommandState::unreachable, "no live member has this name"}};
}

ClusterCommands::ClusterCommands(const asio::any_io_executor& executor, const Deps& deps)
    : deps_(deps),
      receiver_({deps.identity.node_id(), deps.random.next_number(), deps.config.node.labels,
                 deps.config.cluster.accept},
                receiver_callbacks()),
      timer_(executor, asio::steady_timer::time_point::max()) {
  deps_.core.on_app(AppKind::commands, [this](const NodeId& from, ByteView payload) {
    if (const auto message = CommandMessage::decode(payload)) receive(from, *message);
  });
  spawn(executor, deliver_timeouts());
}

ops::CommandStart ClusterCommands::start(const ops::NodeCommand& command,
                                         std::string_view authorization) {
  if (std::string problem = user_problem(command, deps_.config); !problem.empty())
    return {0, problem};
  if (std::string problem = command_problem(command); !problem.empty()) return {0, problem};
  if (!make_room()) return {0, too_many_commands, true};
  Started started{deps_.random.next_number(), command};
  LastingCommand lasting = deps_.jobs.name_follower().lasting(command);
  if (command.nodes.empty()) {
    const JobStart job = start_job(command, authorization, std::nullopt);
    if (!job.progress) return {0, job.refusal, job.is_busy};
    const auto same = std::ranges::find(started_, job.progress, &Started::own_job);
    if (same != started_.end()) return {same->id, "", false, job.id};
    started.job = job.id;
    started.own_job = job.progress;
  } else if (std::string problem = start_on_selected(started); !problem.empty()) {
    return {0, problem};
  }
  started_.push_back(std::move(started));
  if (!lasting.records.empty() && started_.back().own_job) {
    started_.back().conclusion = std::make_shared<JobProgress>(steady_now(), "");
    spawn(timer_.get_executor(), conclude(&started_.back(), std::move(lasting.records)));
  }
  drain();
  return {started_.back().id, "", false, started_.back().job,
          lasting.warning.empty() ? selector_warning(deps_.core, command.nodes) : lasting.warning};
}

ops::CommandStart ClusterCommands::start_on(const NodeId& node, const ops::NodeCommand& command) {
  const gossip::Member* member = deps_.core.distributor().gossip().find(node);
  if (member == nullptr) return {0, "the node left the cluster"};
  if (!make_room()) return {0, too_many_commands};
  Started started{deps_.random.next_number(), command};
  add_remote(*member, started);
  if (std::string problem = begin_sending(command, started); !problem.empty()) return {0, problem};
  started_.push_back(std::move(started));
  drain();
  return {started_.back().id};
}

std::optional<ops::CommandInfo> ClusterCommands::find(std::uint64_t id) const {
  const auto started = std::ranges::find(started_, id, &Started::id);
  if (started == started_.end()) return std::nullopt;
  deps_.jobs.polled(started->job);
  return info_of(*started);
}

void ClusterCommands::watch_caller(std::uint64_t id, const ops::ApiRequest& request,
                                   int pid) const {
  const auto started = std::ranges::find(started_, id, &Started::id);
  if (started != started_.end() && request.may_act_for(started->command.caller.user()))
    deps_.jobs.watch_caller(started->job, pid);
}

asio::awaitable<bool> ClusterCommands::wait_for_end(std::uint64_t id, Duration patience) const {
  return ends_.until(
      [this, id] {
        const auto started = std::ranges::find(started_, id, &Started::id);
        if (started == started_.end()) return true;
        return started->have_nodes_ended() &&
               (!started->conclusion || started->conclusion->has_ended());
      },
      patience);
}

bool ClusterCommands::Started::have_nodes_ended() const {
  return (!own_job || own_job->has_ended()) &&
         std::ranges::all_of(remote, [this](const auto& node) {
           return sender->progress_of(node.first).has_ended();
         });
}

asio::awaitable<void> ClusterCommands::conclude(const Started* started, NameChanges records) {
  const auto have_ended = [started] { return started->have_nodes_ended(); };
  co_await ends_.until(have_ended);
  const bool is_kept =
      started->own_job->has_failed() ||
      std::ranges::any_of(started->remote, [started](const auto& node) {
        const ops::CommandState state = started->sender->progress_of(node.first).state;
        return state == ops::CommandState::failed || state == ops::CommandState::refused;
      });
  if (!is_kept) {
    const bool is_recorded =
        co_await deps_.jobs.name_follower().record(started->command, std::move(records));
    if (!is_recorded)
      started->conclusion->fail(
          {}, "cannot record the command for absent nodes; check the disk, and repeat it");
  }
  started->conclusion->end(steady_now());
  ends_.notify();
}

JobStart ClusterCommands::start_job(const ops::NodeCommand& command, std::string_view authorization,
                                    const std::optional<CommandOrigin>& origin) {
  JobStart job = deps_.jobs.start(command, authorization, origin);
  const auto tell = [this] {
    for (const auto& [sender, report] : receiver_.take_final_reports())
      deps_.core.send_app(sender, AppKind::commands, report.encode());
    ends_.notify();
  };
  if (job.progress)
    job.progress->on_end([executor = timer_.get_executor(), tell] { post_task(executor, tell); });
  return job;
}

CommandReceiver::Callbacks ClusterCommands::receiver_callbacks() {
  CommandReceiver::Callbacks callbacks;
  callbacks.refused = [this](const NodeId& sender, const std::string& command,
                             const std::string& reason) {
    logger(LogModule::commands)
        .warn("refused a command from {}: {}: {}", origin_of(sender), loggable(command),
              loggable(reason));
  };
  callbacks.start = [this, refused = callbacks.refused](
                        const NodeId& sender,
                        const ops::NodeCommand& command) -> CommandReceiver::ProgressOf {
    ops::NodeCommand own = command;
    if (const auto user = std::exchange(own.for_user, std::nullopt))
      own.caller = {*user, *user == 0, true};
    JobStart job{nullptr, user_problem(own, deps_.config)};
    if (job.refusal.empty()) job = start_job(own, {}, CommandOrigin{sender, origin_of(sender)});
    if (!job.progress) {
      refused(sender, command.to_string(), job.refusal);
      return [reason = job.refusal] {
        return ops::CommandProgress{ops::CommandState::refused, reason};
      };
    }
    logger(LogModule::commands)
        .info("command from {}: {}", origin_of(sender), loggable(command.to_string()));
    return [progress = job.progress] { return progress->at(steady_now()); };
  };
  callbacks.forged = [this](const NodeId& sender) {
    if (forgery_logged_at_ && steady_now() - *forgery_logged_at_ < std::chrono::minutes(1)) return;
    forgery_logged_at_ = steady_now();
    logger(LogModule::commands)
        .warn(
            "ignored a command with a wrong signature that claims to be from {}; if this "
            "repeats, rotate the cluster key",
            origin_of(sender));
  };
  return callbacks;
}

std::string ClusterCommands::origin_of(const NodeId& sender) const {
  const gossip::Member* member = deps_.core.distributor().gossip().find(sender);
  return (member != nullptr ? loggable(member->name) : "?") + " (" + sender.short_string() + ")";
}

bool ClusterCommands::make_room() {
  if (started_.size() < commands_max) return true;
  const auto ended = std::ranges::find_if(
      started_, [this](const Started& started) { return info_of(started).has_ended(); });
  if (ended == started_.end()) return false;
  started_.erase(ended);
  return true;
}

std::string ClusterCommands::start_on_selected(Started& started) {
  std::string problem;
  const auto selector = NodeSelector::parse(started.command.nodes, problem);
  if (!selector) return problem;
  if (!deps_.core.is_ready())
    return "this node is starting or shutting down, so its list of members may be incomplete; "
           "try again later";
  ops::NodeCommand sent = started.command;
  sent.nodes = selector->label_terms();
  sent.for_user = sent.caller.user();
  const bool has_self = select(*selector, started);
  problem = begin_sending(sent, started);
  if (!problem.empty()) return problem;
  logger(LogModule::commands)
      .info("command for nodes {}: {}", loggable(started.command.nodes),
            loggable(sent.to_string()));
  if (!has_self) return {};
  const JobStart job = start_job(started.command, {}, std::nullopt);
  started.own_job = job.progress;
  if (!job.progress) {
    started.settled.push_back({deps_.config.node.name,
                               deps_.identity.node_id().to_string(),
                               {ops::CommandState::refused, job.refusal}});
  }
  return {};
}

std::string ClusterCommands::begin_sending(const ops::NodeCommand& sent, Started& started) const {
  const std::size_t bytes = order_bytes_max(sent.to_parameters());
  const std::size_t bytes_max = deps_.core.distributor().gossip().app_payload_bytes_max();
  if (bytes > bytes_max) {
    return "the command takes " + std::to_string(bytes) + " bytes and the limit is " +
           std::to_string(bytes_max) + "; use fewer or shorter patterns, or a shorter URL";
  }
  std::vector<NodeId> nodes;
  nodes.reserve(started.remote.size());
  for (const auto& [id, remote] : started.remote) nodes.push_back(id);
  started.sender = std::make_unique<CommandSender>(steady_now(), deps_.identity, started.id,
                                                   sent.to_parameters(), nodes);
  return {};
}

void ClusterCommands::add_remote(const gossip::Member& member, Started& started) {
  const bool is_publication = mirror::PublicationName::is_meant(started.command.what);
  if (member.version_max >= (is_publication ? publications_version : app_services_version)) {
    started.remote.emplace(member.id, Remote{member.name});
    return;
  }
  started.settled.push_back(
      {member.name,
       member.id.to_string(),
       {ops::CommandState::too_old, std::string("this node's waggled is too old for ") +
                                        (is_publication ? "publications" : "cluster commands") +
                                        "; upgrade it"}});
}

bool ClusterCommands::select(const NodeSelector& selector, Started& started) const {
  bool has_self = false;
  std::vector<std::string> missing = selector.exact_names();
  for (const gossip::Member& member : deps_.core.distributor().gossip().members()) {
    if (!gossip::is_live(member.state) || member.draining) continue;
    std::erase_if(missing, [&](const auto& name) { return mirror::iequals(name, member.name); });
    if (!selector.matches_member(member.name, member.zone)) continue;
    if (member.is_self) {
      has_self = selector.matches_labels(deps_.config.node.labels);
    } else {
      add_remote(member, started);
    }
  }
  for (const std::string& name : missing) started.settled.push_back(missing_node(name));
  return has_self;
}

ops::CommandInfo ClusterCommands::info_of(const Started& started) const {
  ops::CommandInfo info{started.command, started.settled};
  if (started.own_job) {
    info.nodes.push_back({deps_.config.node.name, deps_.identity.node_id().to_string(),
                          started.own_job->at(steady_now())});
    if (started.conclusion &&
        (!started.conclusion->has_ended() || started.conclusion->has_failed()))
      info.nodes.back().progress = started.conclusion->at(steady_now());
  }
  for (const auto& [id, remote] : started.remote) {
    const ops::CommandProgress& progress = started.sender->progress_of(id);
    if (progress.state != ops::CommandState::skipped)
      info.nodes.push_back({remote.name, id.to_string(), progress, remote.round_trip.shortest()});
  }
  std::ranges::sort(info.nodes, {}, [](const auto& node) { return std::tie(node.name, node.id); });
  return info;
}

void ClusterCommands::receive(const NodeId& from, const CommandMessage& message) {
  if (message.is_for_receiver()) {
    const gossip::Member* member = deps_.core.distributor().gossip().find(from);
    if (member == nullptr) return;
    const NodePublicKey key = member->public_key;
    if (const auto answer = receiver_.handle(steady_now(), key, message))
      deps_.core.send_app(from, AppKind::commands, answer->encode());
    return;
  }
  const auto started = std::ranges::find(started_, message.id, &Started::id);
  if (started == started_.end() || !started->sender) return;
  const bool is_final =
      message.kind == CommandMessage::Kind::report && message.progress.has_ended();
  if (is_final) ends_.notify();
  // A final report may come unasked.
  if (const auto remote = started->remote.find(from); remote != started->remote.end() && !is_final)
    remote->second.round_trip.answered(steady_now());
  started->sender->handle(from, message);
  drain();
}

void ClusterCommands::drain() {
  auto wake = asio::steady_timer::time_point::max();
  for (Started& started : started_) {
    if (!started.sender) continue;
    while (const auto send = started.sender->poll_send()) {
      const gossip::Member* member = deps_.core.distributor().gossip().find(send->to);
      if (member != nullptr && gossip::is_live(member->state)) {
        started.remote.at(send->to).round_trip.sent(steady_now());
        deps_.core.send_app(send->to, AppKind::commands, send->message.encode());
      } else {
        const bool has_left = member != nullptr && member->state == gossip::MemberState::left;
        started.sender->give_up(
            send->to, has_left ? "the node left the cluster" : "the node stopped answering");
      }
    }
    if (const auto next = started.sender->poll_timeout())
      wake = std::min(wake, asio::steady_timer::time_point(next->time_since_epoch()));
  }
  if (timer_.expiry() != wake) timer_.expires_at(wake);
}

asio::awaitable<void> ClusterCommands::deliver_timeouts() {
  for (;;) {
    co_await timer_.async_wait(no_throw);
    for (const Started& started : started_) {
      if (started.sender) started.sender->handle_timeout(steady_now());
    }
    drain();
    ends_.notify();
  }
}

}  // namespace waggle::node
