namespace ActorQuorum.Cli.Output;

/// <summary>The values of the <c>--output</c> option.</summary>
internal enum OutputFormat
{
    /// <summary>Plain lines that match the output of the equivalent etcdctl command, if there is one.</summary>
    Simple,

    Table,

    Json,
}
