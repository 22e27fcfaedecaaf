namespace ActorQuorum.Cli.Output;

internal enum OutputFormat
{
    /// <summary>Plain lines that match the output of the equivalent etcdctl command, if there is one.</summary>
    Simple,

    Table,

    Json,
}
