// The parts of the daemon that `waggle explain`, `pause` and `bench net` use.
#pragma once

namespace waggle::node {

class ClusterCommands;
class ContentPath;
class CoreLoop;
class DataStore;
class PeerNetwork;
struct Config;

/// All must outlive the object that is given them.
struct OperatorDeps {
  const Config& config;
  CoreLoop& core;
  DataStore& store;
  ContentPath& content;
  ClusterCommands& commands;
  PeerNetwork& network;
};

}  // namespace waggle::node
