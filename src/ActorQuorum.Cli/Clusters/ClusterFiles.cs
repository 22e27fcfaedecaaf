using ActorQuorum.Cli.Certificates;
using ActorQuorum.Cli.Invocation;
using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Hocon;
using ActorQuorum.Platform.Files;
using ActorQuorum.Platform.LocalFiles;

namespace ActorQuorum.Cli.Clusters;

/// <summary>
/// The data directory of a local cluster. <c>cluster.conf</c> lists the members. Each node has a configuration file (<c>n1.conf</c>)
/// and a data directory (<c>n1/</c>). Existing files are never changed.
/// </summary>
internal sealed class ClusterFiles(string directory)
{
    public const string DefaultDirectory = "data/cluster";

    /// <summary>The user name in the client certificate that <c>--tls</c> creates.</summary>
    public const string User = "root";

    private static readonly TimeSpan CertificateLifetime = TimeSpan.FromDays(365);

    public string Location { get; } = Path.GetFullPath(directory);

    public string GetConfigPath(string name) => Path.Combine(Location, name + ".conf");

    /// <summary>The certificates that the cluster was created with, or null.</summary>
    public CertificatePaths? Certificates => File.Exists(Paths.Authority) ? Paths : null;

    /// <summary>Returns the command line that kills or starts a node of this cluster.</summary>
    public string CommandFor(string verb, string node)
    {
        var relative = Path.GetRelativePath(Environment.CurrentDirectory, Location);
        string[] words = ["cluster", verb, node];
        return ThisProgram.FormatCommandLine(relative == DefaultDirectory ? words : [.. words, "--data-dir", Location]);
    }

    private CertificatePaths Paths => new(Path.Combine(Location, "certs"));

    private string SharedConfig => Path.Combine(Location, "cluster.conf");

    /// <summary>
    /// Reads the members from the configuration files, creating the files first if needed. A null argument means the value in the
    /// existing files, or the default for a new cluster.
    /// </summary>
    /// <exception cref="CommandFailedException">The files describe a different cluster.</exception>
    public IReadOnlyList<MemberContact> GetOrCreateMembers(int? nodes, int? basePort, bool tls = false)
    {
        if (!File.Exists(SharedConfig))
            Write(PortPlan.GetMembers(nodes ?? 3, basePort ?? PortPlan.DefaultBasePort), tls);

        var options = NodeOptionsReader.Load(GetConfigPath("n1"), null);
        var members = options.Members;
        if (tls && options.Server.Tls is null) throw Mismatch("no TLS", "no --tls");
        if (nodes is { } requestedCount && requestedCount != members.Count)
            throw Mismatch($"{members.Count} nodes", $"--nodes {members.Count}");
        if (basePort is { } port && !PortPlan.GetMembers(members.Count, port).SequenceEqual(members))
            throw Mismatch($"other ports ({members[0].ClientAddress}, ...)", "no --base-port");
        return members;
    }

    private void Write(List<MemberContact> members, bool tls)
    {
        try
        {
            AtomicFile.CreateDirectory(Location, isPrivate: false);
            foreach (var member in members)
                AtomicFile.Write(GetConfigPath(member.Name), NodeConfig(member.Name), isPrivate: false);

            // Write cluster.conf last, so that its presence implies that all other files exist.
            AtomicFile.Write(SharedConfig, MembersConfig(members) + (tls ? CreateCertificates(members) : ""), isPrivate: false);
        }
        catch (Exception e) when (e.IsIOError)
        {
            throw new CommandFailedException(
                $"cannot write the cluster's files to {Location}: {e.Message.TrimEnd('.')}. Choose another directory with --data-dir.",
                e);
        }
    }

    /// <summary>Creates the certificates, and returns the HOCON settings that enable TLS with them.</summary>
    private string CreateCertificates(List<MemberContact> members)
    {
        using var folder = new CertificateFolder(Paths.Folder, DateTimeOffset.UtcNow, CertificateLifetime);
        foreach (var member in members) folder.AddNode(member.Name);
        folder.AddUser(User);
        return folder.Paths.Settings + "\n";
    }

    private static string MembersConfig(List<MemberContact> members)
    {
        var lines = members.Select(
            member => $"    {member.Name} {{ peer = \"{member.PeerAddress}\", client = \"{member.ClientAddress}\" }}\n");
        return "# Written by `aq cluster`. After the first start, the nodes read the members from their data directories.\n"
            + "actorquorum.cluster {\n  id = \"local\"\n  members {\n" + string.Concat(lines) + "  }\n}\n";
    }

    private string NodeConfig(string name)
    {
        var data = HoconText.Quote(Path.Combine(Location, name));
        return $"include \"cluster.conf\"\nactorquorum.node {{ name = {name}, data-dir = {data} }}\n";
    }

    private CommandFailedException Mismatch(string found, string remedy) => new(
        ExitCode.Usage,
        $"{Location} already contains a cluster with {found}: use {remedy}, choose another --data-dir, or delete that directory.");
}
