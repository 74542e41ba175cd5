from clusterlab import Raft, check_exercise


class Mine(Raft):
    def handle_higher_term(self, term):
        self.current_term = term
        self.voted_for = None
        self.leader_id = None


check_exercise("15/step-down", Mine)
