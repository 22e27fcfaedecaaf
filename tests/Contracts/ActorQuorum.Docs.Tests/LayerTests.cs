using System.Text.RegularExpressions;
using System.Xml.Linq;
using ActorQuorum.Commands;
using ActorQuorum.Stores;
using Mono.Cecil;

namespace ActorQuorum.Docs.Tests;

/// <summary>The code has the layers that docs/internals/architecture.md describes.</summary>
public sealed partial class LayerTests
{
    /// <summary>Each simulator counts as one folder, because its nodes and their invariants use each other.</summary>
    private static readonly string[] s_simulators = ["Cluster", "Voting"];

    public static TheoryData<string> Projects => [.. Repository.SourceProjects.Keys];

    [Theory]
    [MemberData(nameof(Projects))]
    public void No_folders_use_each_other_in_a_circle(string project)
    {
        string Unit(string folder) =>
            project == "ActorQuorum.TestKit" && s_simulators.Contains(TopOf(folder)) ? TopOf(folder) : folder;

        var uses = FolderGraph.Read(project);
        FindCircles(uses, Unit).ShouldBeEmpty();
        FindCircles(uses, TopOf).ShouldBeEmpty();
    }

    [Fact]
    public void A_layer_of_the_node_uses_only_those_above_it_in_the_table()
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "internals", "architecture.md"));
        var layers = LayerRow().Matches(page).Select(row => row.Groups[1].Value).ToList();
        var uses = FolderGraph.Read("ActorQuorum");

        uses.SelectMany(use => new[] { TopOf(use.From), TopOf(use.To) }).Distinct().ShouldBe(layers, ignoreOrder: true);
        uses.Where(use => layers.IndexOf(TopOf(use.To)) > layers.IndexOf(TopOf(use.From))).ShouldBeEmpty();
    }

    [Fact]
    public void Only_code_that_assembles_a_node_uses_the_whole_replica()
    {
        string[] assemblers =
        [
            "Replica", "QuorumNode", "RaftInstance", "RaftActors", "RaftInstruments", "NodeActor", "ElectionActor", "StorageActor",
            "MaintenanceActor", "IndexMaintenance", "ValueFileMaintenance",
        ];

        FolderGraph.Read("ActorQuorum").Where(use => use.Used == "ActorQuorum.Replicas.Replica")
            .Select(use => use.User.Split('.')[^1]).Distinct().Except(assemblers).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("WritableElectionStatus", "ElectionActor", "Actors/Election")]
    [InlineData("WritableStorageStatus", "StorageActor", "Actors/Storage")]
    [InlineData("WritableMaintenanceStatus", "MaintenanceActor", "Actors/Indexes Actors/Values Actors/Snapshots Actors/Maintenance")]
    [InlineData("WritableServiceStatus", "NodeActor", "BackgroundTasks/Admission BackgroundTasks/Alarms BackgroundTasks/Members")]
    public void Only_its_owner_holds_a_writable_status(string status, string actor, string folders)
    {
        string[] allowed = [.. folders.Split(' '), "Replicas", "Node/Instances"];
        var uses = FolderGraph.Read("ActorQuorum").Where(use => use.Used == $"ActorQuorum.Replicas.{status}").ToList();

        uses.ShouldContain(use => use.From == allowed[0]);
        uses.Where(use => use.User != $"ActorQuorum.Actors.{actor}" && !allowed.Contains(use.From)).ShouldBeEmpty();
    }

    [Fact]
    public void Requests_know_the_key_index_only_through_its_interface()
    {
        string[] contract = ["IKeyReader", "IKeyIndex", "LiveKeys", "KeySizes", "StoredBytes", "Lease", "LeaseTable"];
        string[] index = ["StateMachine/Lsm", "StateMachine/Lsm/SortedRuns", "StateMachine/Lsm/Merges"];
        string[] owners = ["StateMachine", "StateMachine/Snapshots", "StateMachine/Views", "StateMachine/Watches", .. index];

        FolderGraph.Read("ActorQuorum")
            .Where(use => index.Contains(use.To) && !contract.Contains(use.Used.Split('.')[^1]) && !owners.Contains(use.From))
            .Where(use => TopOf(use.From) is "StateMachine" or "Requests" || use.From is "Node" or "Actors/Routing"
                || use.User == "ActorQuorum.Actors.NodeActor")
            .ShouldBeEmpty();
    }

    [Fact]
    public void Only_code_that_handles_files_asks_whether_the_index_has_any()
    {
        string[] folders =
            ["Actors/Indexes", "Actors/Snapshots", "Actors/Maintenance", "Actors/Values", "StateMachine/Lsm", "StateMachine/Lsm/Merges"];
        string[] snapshots = ["StoreFiles", "SnapshotTrigger", "SnapshotImport", "ValueImport"];
        string[] room = ["StoreSpace", "PublishedState", "Compactions", "SpaceAlarms", "IndexMaintenanceBacklog"];
        var root = Path.Combine(Repository.Root, "src", "ActorQuorum");

        Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
            .Where(file => File.ReadAllText(file).Contains("HasFiles", StringComparison.Ordinal))
            .Where(file => !folders.Contains(Path.GetRelativePath(root, Path.GetDirectoryName(file)!).Replace('\\', '/')))
            .Select(Path.GetFileNameWithoutExtension).Except([.. snapshots, .. room, "MaintenanceActor"]).ShouldBeEmpty();
    }

    [Fact]
    public void The_journal_does_not_depend_on_the_node() =>
        ReadModule("ActorQuorum.Journals").AssemblyReferences.Select(assembly => assembly.Name)
            .Where(name => name.StartsWith('A')).ShouldBe(["ActorQuorum.Abstractions"]);

    [Theory]
    [InlineData("ActorQuorum.Client")]
    [InlineData("ActorQuorum.Journals")]
    public void A_client_neither_encodes_nor_decodes_log_commands(string assembly)
    {
        string[] codecs = [nameof(Command), nameof(WriteEnvelope), nameof(Headroom)];

        ReadModule(assembly).GetMemberReferences()
            .Where(member => codecs.Contains(member.DeclaringType.Name) || member.Name == nameof(StoreRequest.ToCommand))
            .Select(member => member.Name).Except([nameof(Command.IsForJournal)]).ShouldBeEmpty();
    }

    [Fact]
    public void The_abstractions_open_their_internals_only_to_assemblies_that_use_an_internal_type()
    {
        const string Abstractions = "ActorQuorum.Abstractions";
        var hidden = ReadModule(Abstractions).Types.Where(type => !type.IsPublic).Select(type => type.FullName).ToHashSet();
        var friends = XDocument.Load(Path.Combine(Repository.SourceProjects[Abstractions], $"{Abstractions}.csproj"))
            .Descendants("InternalsVisibleTo").SelectMany(item => item.Attribute("Include")!.Value.Split(';')).ToList();

        friends.ShouldNotBeEmpty();
        friends.Where(friend => !ReadModule(friend).GetTypeReferences()
            .Any(type => type.Scope.Name == Abstractions && hidden.Contains(type.FullName))).ShouldBeEmpty();
    }

    private static ModuleDefinition ReadModule(string assembly) =>
        ModuleDefinition.ReadModule(Path.Combine(AppContext.BaseDirectory, $"{assembly}.dll"), new() { InMemory = true });

    private static string TopOf(string folder) => folder.Split('/')[0];

    /// <summary>Drops the uses by folders that nothing uses, and of folders that use nothing. Only circles keep any.</summary>
    private static List<FolderUse> FindCircles(IEnumerable<FolderUse> all, Func<string, string> getUnit)
    {
        var uses = all.DistinctBy(use => (use.From, use.To))
            .Select(use => use with { From = getUnit(use.From), To = getUnit(use.To) }).Where(use => use.From != use.To).ToList();
        while (uses.Find(use => !uses.Exists(next => next.From == use.To) || !uses.Exists(last => last.To == use.From)) is { } end)
            uses.Remove(end);
        return uses;
    }

    [GeneratedRegex(@"^\| \[`(\w+)/`\]", RegexOptions.Multiline)]
    private static partial Regex LayerRow();
}
