// posix_spawn, a pipe each way, and a clock.
#include "http/auth/credential_helper_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/io/async_driver.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/text.hpp"
#include "http/auth/identity_variables.hpp"
#include "http/error.hpp"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <climits>
#include <csignal>
#include <filesystem>
#include <optional>
#include <thread>

extern "C" char** environ;  // NOLINT: POSIX declares it nowhere

namespace waggle::mirror {
namespace {

constexpr std::size_t answer_bytes_max = 64 * 1024;

struct Pipe {
  Descriptor read;
  Descriptor write;
};

std::optional<Pipe> make_pipe() {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return std::nullopt;
  return Pipe{Descriptor(ends[0]), Descriptor(ends[1])};
}

std::vector<std::string> own_environment() {
  std::vector<std::string> entries;
  for (char** entry = environ; *entry != nullptr; ++entry) entries.emplace_back(*entry);
  return entries;
}

/// Under kubelet a provider has the machine's identity. The daemon's own is meant for its buckets.
std::vector<std::string> environment_of(const CredentialProvider& provider) {
  std::vector<std::string> entries = provider.environment;
  for (std::string& own : own_environment()) {
    const std::string name = own.substr(0, own.find('='));
    const auto replaces_it = [&name](const std::string& set) {
      return set.starts_with(name + "=");
    };
    if (!is_identity_variable(name) && std::ranges::none_of(entries, replaces_it))
      entries.push_back(std::move(own));
  }
  return entries;
}

/// The child's pid, or nullopt when there is no such program.
std::optional<pid_t> start(std::vector<std::string> command, std::vector<std::string> environment,
                           const Pipe& input, const Pipe& output) {
  posix_spawn_file_actions_t actions{};
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, input.read.get(), STDIN_FILENO);
  ::posix_spawn_file_actions_adddup2(&actions, output.write.get(), STDOUT_FILENO);
  // A verbose program prints its password there.
  ::posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  // Asio's sockets lack close-on-exec. An agent that the program leaves behind would hold the
  // ports.
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end; entry != end;
       entry.increment(error)) {
    unsigned long long descriptor = 0;
    if (parse_decimal(entry->path().filename().native(), descriptor) && descriptor > STDERR_FILENO)
      ::posix_spawn_file_actions_addclose(&actions, static_cast<int>(descriptor));
  }
  const auto pointers_to = [](std::vector<std::string>& words) {
    std::vector<char*> pointers(words.size() + 1);
    std::ranges::transform(words, pointers.begin(), [](std::string& word) { return word.data(); });
    return pointers;
  };
  pid_t child = 0;
  const int failed = ::posix_spawnp(&child, command.front().c_str(), &actions, nullptr,
                                    pointers_to(command).data(), pointers_to(environment).data());
  ::posix_spawn_file_actions_destroy(&actions);
  if (failed != 0) return std::nullopt;
  return child;
}

/// Everything until the other side closes; nullopt when that takes too long or is too much.
std::optional<std::string> read_answer(int descriptor, Duration time_max) {
  const auto end = std::chrono::steady_clock::now() + time_max;
  std::string answer;
  while (answer.size() <= answer_bytes_max) {
    const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(
        end - std::chrono::steady_clock::now());
    pollfd ready{descriptor, POLLIN, 0};
    if (left.count() <= 0 || ::poll(&ready, 1, static_cast<int>(left.count())) <= 0)
      return std::nullopt;
    std::array<char, 4096> piece{};
    const auto size = ::read(descriptor, piece.data(), piece.size());
    if (size < 0) return std::nullopt;
    if (size == 0) return answer;
    answer.append(piece.data(), static_cast<std::size_t>(size));
  }
  return std::nullopt;
}

/// Its output; nullopt if it fails or takes too long.
std::optional<std::string> run_login_program(std::vector<std::string> command,
                                             std::vector<std::string> environment,
                                             const std::string& question, Duration time_max) {
  auto input = make_pipe();
  auto output = make_pipe();
  if (question.size() > PIPE_BUF || !input || !output) return std::nullopt;
  // The question is shorter than any pipe's buffer. It is written before the helper starts, because
  // a helper may exit without reading it, and a later write would then fail.
  if (::write(input->write.get(), question.data(), question.size()) !=
      static_cast<ssize_t>(question.size())) {
    return std::nullopt;
  }
  input->write.reset();
  const auto child = start(std::move(command), std::move(environment), *input, *output);
  if (!child) return std::nullopt;
  input->read.reset();
  output->write.reset();
  const auto end = std::chrono::steady_clock::now() + time_max;
  auto answer = read_answer(output->read.get(), time_max);
  int status = 0;
  while (::waitpid(*child, &status, WNOHANG) == 0) {
    if (!answer || std::chrono::steady_clock::now() > end) ::kill(*child, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  if (!answer || !WIFEXITED(status) || WEXITSTATUS(status) != 0) return std::nullopt;
  return answer;
}

/// Docker Hub's entry has the name it had in the registry's first version.
std::string server_name(const std::string& registry) {
  return registry == "docker.io" ? "https://index.docker.io/v1/" : registry;
}

}  // namespace

Result<Credential> ask_credential_helper(const std::string& helper, const std::string& registry,
                                         Duration time_max) {
  const bool is_name = !helper.empty() && std::all_of(helper.begin(), helper.end(), [](char c) {
    return c == '-' || c == '_' ||
           (is_token_char(c) && std::isalnum(static_cast<unsigned char>(c)) != 0);
  });
  const auto answer =
      is_name ? run_login_program({"docker-credential-" + helper, "get"}, own_environment(),
                                  server_name(registry) + "\n", time_max)
              : std::nullopt;
  if (!answer) return MirrorError::no_credential;
  return parse_helper_answer(*answer);
}

std::vector<Credential> ask_credential_provider(const CredentialProvider& provider,
                                                const std::string& registry,
                                                const std::string& repository) {
  const TimePoint began = steady_now();
  if (began < provider.paused_until->load()) return {};
  const nlohmann::json request = {{"apiVersion", provider.api_version},
                                  {"kind", "CredentialProviderRequest"},
                                  {"image", registry + "/" + repository}};
  const auto answer = run_login_program(provider.command, environment_of(provider),
                                        dump_json(request) + "\n", credential_helper_time_max);
  const nlohmann::json response = parse_json(answer.value_or(""));
  // The wait for the output is rounded down to milliseconds.
  if (!answer && steady_now() - began > credential_helper_time_max - std::chrono::milliseconds(2)) {
    *provider.paused_until = steady_now() + credential_provider_pause;
    provider.warn("gave no answer in 5 s, and is not run for a minute");
  } else if (!response.is_object()) {
    provider.warn(answer ? "printed no JSON object"
                         : "has failed or cannot be run; run it as waggled's user to see why");
  }
  if (!response.contains("auth")) return {};
  const auto logins =
      DockerConfig::parse(dump_json(nlohmann::json{{"auths", response.at("auth")}}));
  return logins ? logins->find_all(registry, repository) : std::vector<Credential>();
}

}  // namespace waggle::mirror
